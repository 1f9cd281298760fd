import Dispatch
import Glibc

/// While it exists, a signal that would end the command first lets it clean up.
final class Interruption {
    private let sources: [any DispatchSourceSignal]
    private let signals: [Int32]

    /// `cleanUp` runs on another thread, while the command goes on.
    init(cleanUp: @escaping @Sendable () -> Void) {
        // Under nohup, a command is meant to outlast its terminal.
        signals = [SIGINT, SIGTERM, SIGHUP].filter { unsafeBitCast(signal($0, SIG_IGN), to: Int.self) != 1 }
        sources = signals.map { number in
            let source: any DispatchSourceSignal = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler {
                cleanUp()
                _exit(128 + number)
            }
            source.resume()
            return source
        }
    }

    deinit {
        for source in sources { source.cancel() }
        for number in signals { signal(number, SIG_DFL) }
    }
}
