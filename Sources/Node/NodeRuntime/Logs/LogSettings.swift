import Logging
import NodeSettings
import Synchronization

/// Level and format of the log. All loggers of a node share them, so that a reload can change them.
final class LogSettings: Sendable {
    struct Values: Equatable, Sendable {
        var level: Logger.Level
        var format: NodeConfiguration.LogFormat
    }

    private let state: Mutex<Values>

    init(_ configuration: NodeConfiguration) {
        state = Mutex(Self.values(configuration))
    }

    static func values(_ configuration: NodeConfiguration) -> Values {
        Values(level: configuration.logLevel, format: configuration.logFormat)
    }

    var values: Values {
        get { state.withLock { $0 } }
        set { state.withLock { $0 = newValue } }
    }
}
