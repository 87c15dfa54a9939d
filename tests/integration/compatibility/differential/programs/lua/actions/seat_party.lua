--: play {"seats": [{"id": "ada"}]} => {"ids": ["ada"]}
--: play {"seats": []} => {"ids": []}
--: play {"seats": [{"id": 7}]} => invalid_argument
function run(_, args)
  local ids = {}
  for index, seat in ipairs(args.seats) do ids[index] = seat.id end
  return {ids = ids}
end
