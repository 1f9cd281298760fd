import EventModel

/// The `LoggingConfig` of a version, as far as its worker applies it.
struct LogSettings: Sendable {
    enum Level: String, CaseIterable, Sendable {
        case trace = "TRACE"
        case debug = "DEBUG"
        case info = "INFO"
        case warn = "WARN"
        case error = "ERROR"
        case fatal = "FATAL"

        /// Also reads the names that Python has.
        init?(name: String) {
            switch name.uppercased() {
            case "WARNING": self = .warn
            case "CRITICAL": self = .fatal
            case let other: self.init(rawValue: other)
            }
        }

        func reaches(_ lowest: Level) -> Bool { Self.allCases.drop { $0 != lowest }.contains(self) }
    }

    let isJSON: Bool
    /// Nil keeps every line. Levels apply only to the JSON format.
    let applicationLevel: Level?
    let systemLevel: Level

    init(_ configuration: JSONObject?) {
        isJSON = configuration?["LogFormat"]?.string == "JSON"
        let levels: JSONObject? = isJSON ? configuration : nil
        applicationLevel = levels?["ApplicationLogLevel"]?.string.flatMap { Level(rawValue: $0) }
        systemLevel = levels?["SystemLogLevel"]?.string.flatMap { Level(rawValue: $0) } ?? .info
    }

    /// Whether a line of the program goes to the log group. One without a level counts as `INFO`.
    func keeps(_ line: [UInt8]) -> Bool {
        guard let applicationLevel else { return true }
        return (Self.level(of: line) ?? .info).reaches(applicationLevel)
    }

    private static func level(of line: [UInt8]) -> Level? {
        guard line.first == UInt8(ascii: "{") else { return nil }
        let record: JSONObject?
        do { record = try JSONValue(parsing: line).object } catch { return nil }
        return (record?["level"] ?? record?["log_level"])?.string.flatMap { Level(name: $0) }
    }
}
