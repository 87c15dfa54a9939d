local levels = {}
for level = 1, 20 do levels[level] = 50 * level * (level - 1) end
return levels
