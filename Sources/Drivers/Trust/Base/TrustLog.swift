/// Where the control plane writes its log lines, from any thread.
package struct TrustLog: Sendable {
    package enum Level: Sendable {
        case info, notice, warning, error
    }

    private let write: @Sendable (Level, _ message: String, _ fields: [String: String]) -> Void

    package init(_ write: @escaping @Sendable (Level, _ message: String, _ fields: [String: String]) -> Void) {
        self.write = write
    }

    package func info(_ message: String, _ fields: [String: String] = [:]) { write(.info, message, fields) }
    package func notice(_ message: String, _ fields: [String: String] = [:]) { write(.notice, message, fields) }
    package func warning(_ message: String, _ fields: [String: String] = [:]) { write(.warning, message, fields) }
    package func error(_ message: String, _ fields: [String: String] = [:]) { write(.error, message, fields) }
}
