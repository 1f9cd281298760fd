import Logging
import NodeSettings
import Synchronization

/// Level and format of the log. All loggers of a node share them, so that a reload can change them.
package final class LogSettings: Sendable {
    package struct Values: Equatable, Sendable {
        var level: Logger.Level
        var format: NodeConfiguration.LogFormat
    }

    private let state: Mutex<Values>

    package init(_ configuration: NodeConfiguration) {
        state = Mutex(Self.values(configuration))
    }

    package static func values(_ configuration: NodeConfiguration) -> Values {
        Values(level: configuration.logLevel, format: configuration.logFormat)
    }

    package var values: Values {
        get { state.withLock { $0 } }
        set { state.withLock { $0 = newValue } }
    }
}
