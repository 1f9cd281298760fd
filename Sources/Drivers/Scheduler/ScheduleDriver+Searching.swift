import EventModel
import SansIO
import Schedules
import StorePorts

extension ScheduleDriver {
    /// The ARNs of schedules with a `KmsKeyArn`.
    package func askingForEncryption(
        limit: Int,
        where test: @escaping (_ identifier: String, _ isBound: Bool) -> Bool,
        completion: @escaping StoreCompletion<[String]>
    ) {
        search(limit: limit, completion: completion) { schedule, arn in
            guard let identifier = schedule.members["KmsKeyArn"]?.string, !identifier.isEmpty,
                test(identifier, schedule.boundKey != nil)
            else { return nil }
            return arn()
        }
    }

    /// The enabled schedules that cannot run, because this machine does not know their time zone.
    package func waitingForZones(limit: Int, completion: @escaping StoreCompletion<[(arn: String, zone: String)]>) {
        search(limit: limit, completion: completion) { [calendar] schedule, arn in
            guard schedule.isEnabled, schedule.zone != "UTC", calendar.zones.zone(schedule.zone) == nil else {
                return nil
            }
            return arn().map { (arn: $0, zone: schedule.zone) }
        }
    }

    /// Schedules are on disk, so only about the first 50,000 are read.
    private func search<Found>(
        limit: Int,
        completion: @escaping StoreCompletion<[Found]>,
        select: @escaping (Schedule, _ arn: () -> String?) -> Found?
    ) {
        var found: [Found] = []
        func scan(from key: String, rowsLeft: Int) {
            readRows(from: key, before: ScheduleKeys.schedulesEnd, for: .node) { [self] result in
                guard case .success(let (entries, mayFollow)) = result else {
                    return completion(result.map { _ in [] })
                }
                clock.inPieces(entries[...], for: .node, of: 64) { entry in
                    guard let schedule = ScheduleRow(entry.value)?.schedule else { return }
                    let selected: Found? = select(schedule) {
                        SchedulePath(entry.key.dropFirst(ScheduleKeys.schedules.count))?.address.arn
                    }
                    if let selected { found.append(selected) }
                } then: {
                    guard mayFollow, found.count < limit, entries.count < rowsLeft, let last = entries.last else {
                        return completion(.success(Array(found.prefix(limit))))
                    }
                    scan(from: ScheduleKeys.successor(of: last.key), rowsLeft: rowsLeft - entries.count)
                }
            }
        }
        scan(from: ScheduleKeys.schedules, rowsLeft: 50_000)
    }
}
