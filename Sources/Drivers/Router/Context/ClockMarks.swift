import SansIO
import StorePorts

/// Stores the time of the node now and then, so that the next process goes on with it, whatever the wall clock shows by then.
final class ClockMarks {
    private let store: any StorePort
    private let clock: SteadyClock
    /// Whether the time of the last process is known, and this process has not stopped.
    private var isRunning = false
    private static let key = "meta/clock"
    private static let interval = Duration.seconds(60)

    init(store: any StorePort, clock: SteadyClock) {
        self.store = store
        self.clock = clock
    }

    /// Goes on with the time of the last process, if the store has it. Nothing else in the store may be read before.
    func load(completion: @escaping StoreCompletion<Void>) {
        store.configuration(prefix: Self.key) { [self] result in
            if case .success(let entries) = result {
                if let mark = entries.first.flatMap({ SteadyClock.Mark(encoded: $0.value) }) {
                    clock.resume(mark, age: Self.interval)
                }
                isRunning = true
                write()
            }
            completion(result.map { _ in })
        }
    }

    /// Stores the time once more.
    func stop() {
        write()
        isRunning = false
    }

    /// A mark that cannot be written is written a minute later.
    private func write() {
        guard isRunning else { return }
        store.configure([ConfigurationChange(key: Self.key, value: clock.mark.encoded)]) { _ in }
        _ = clock.schedule(after: Self.interval) { [weak self] in self?.write() }
    }
}

extension SteadyClock.Mark {
    fileprivate var encoded: [UInt8] {
        Array("\(time.milliseconds) \(wall.milliseconds) \(uptime.boot) \(uptime.milliseconds)".utf8)
    }

    fileprivate init?(encoded bytes: [UInt8]) {
        let words = String(decoding: bytes, as: UTF8.self).split(separator: " ")
        guard words.count == 4, let time = Int64(words[0]), let wall = Int64(words[1]), let boot = UInt64(words[2]),
            let uptime = Int64(words[3])
        else { return nil }
        self.init(
            time: Timestamp(milliseconds: time),
            wall: Timestamp(milliseconds: wall),
            uptime: Uptime(boot: boot, milliseconds: uptime)
        )
    }
}
