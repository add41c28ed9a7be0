#!lua name=shop
-- The shop of tests/unit/engine/commands/shop.h as a module in Lua.

local function number_in(key)
  return tonumber(redis.call('GET', key) or 0)
end

redis.register_command{
  name = 'shop.reserve', arity = 4, flags = {'write', 'denyoom'}, categories = {'string'},
  keys = {{first = 1, last = 2}}, summary = 'Moves some of the stock into a basket.',
  callback = function(args)
    local left = number_in(args[1])
    if left < tonumber(args[3]) then
      return redis.error_reply('OUTOFSTOCK only ' .. left .. ' left')
    end
    return {redis.call('DECRBY', args[1], args[3]), redis.call('INCRBY', args[2], args[3])}
  end,
}

redis.register_command{
  name = 'shop.total', arity = -2, flags = {'readonly'}, keys = {{first = 1, last = -1}},
  callback = function(args)
    local sum = 0
    for _, key in ipairs(args) do sum = sum + number_in(key) end
    return sum
  end,
}

redis.register_command{
  name = 'shop.cheat', arity = 2, flags = {'readonly'}, keys = {1},
  callback = function(args) return redis.pcall('SET', args[1], 'x') end,
}

redis.register_command{
  name = 'shop.show', arity = 1,
  callback = function()
    return {'bulk\0', {ok = 'plain'}, 5, {double = 2.5}, false, {map = {a = 1}}}
  end,
}

redis.register_command{
  name = 'shelf|clear', arity = 3, flags = {'write'}, keys = {2},
  callback = function(args) return redis.call('DEL', args[1]) end,
}

redis.register_command{
  name = 'shelf|size', arity = 3, flags = {'readonly'}, keys = {2},
  callback = function(args) return redis.call('STRLEN', args[1]) end,
}
