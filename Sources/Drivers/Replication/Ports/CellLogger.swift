/// Writes a member's messages for the operator, from any thread.
package struct CellLogger: Sendable {
    package enum Level: Sendable {
        case info, notice, warning, error, critical
    }

    package typealias Write = @Sendable (Level, _ message: String, _ metadata: [String: String]) -> Void

    private let write: Write

    package init(_ write: @escaping Write) { self.write = write }

    func info(_ message: String, metadata: [String: String] = [:]) { write(.info, message, metadata) }

    func notice(_ message: String, metadata: [String: String] = [:]) { write(.notice, message, metadata) }

    func warning(_ message: String, metadata: [String: String] = [:]) { write(.warning, message, metadata) }

    func error(_ message: String, metadata: [String: String] = [:]) { write(.error, message, metadata) }

    func critical(_ message: String, metadata: [String: String] = [:]) { write(.critical, message, metadata) }
}
