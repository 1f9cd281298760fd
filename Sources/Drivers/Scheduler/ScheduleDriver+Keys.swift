import EventModel
import SansIO
import StorePorts

extension ScheduleDriver {
    /// The ARNs of schedules with a `KmsKeyArn`. Schedules are on disk, so only about the first 50,000 are read.
    package func askingForEncryption(
        limit: Int,
        where test: @escaping (_ identifier: String, _ isBound: Bool) -> Bool,
        completion: @escaping StoreCompletion<[String]>
    ) {
        var found: [String] = []
        func scan(from key: String, rowsLeft: Int) {
            readRows(from: key, before: ScheduleKeys.schedulesEnd, for: .node) { [self] result in
                guard case .success(let (entries, mayFollow)) = result else {
                    return completion(result.map { _ in [] })
                }
                clock.inPieces(entries[...], for: .node, of: 64) { entry in
                    guard let schedule = ScheduleRow(entry.value)?.schedule,
                        let identifier = schedule.members["KmsKeyArn"]?.string, !identifier.isEmpty,
                        test(identifier, schedule.boundKey != nil),
                        let path = SchedulePath(entry.key.dropFirst(ScheduleKeys.schedules.count))
                    else { return }
                    found.append(path.address.arn)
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
