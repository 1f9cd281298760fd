import EventModel
import Foundation
import Logging
import NodeSettings
import SansIO

/// Writes log lines to standard error, as readable text or as one JSON object per line.
package struct LogOutput: LogHandler {
    let settings: LogSettings
    /// The level of a single logger; nil for that of the settings.
    private var ownLevel: Logger.Level?
    package var metadata: Logger.Metadata = [:]

    package init(_ settings: LogSettings) {
        self.settings = settings
    }

    package var logLevel: Logger.Level {
        get { ownLevel ?? settings.values.level }
        set { ownLevel = newValue }
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let fields = metadata.merging(event.metadata ?? [:]) { $1 }
            .map { ($0.key, $0.value.description) }
            .sorted { $0.0 < $1.0 }
        let now = Timestamp.system
        let time = CivilTime(now).iso8601Milliseconds
        // A failed write, to a full disk or a closed pipe, must not end the process.
        try? FileHandle.standardError.write(
            contentsOf: Data(line(time, event.level.rawValue, event.message.description, fields).utf8)
        )
    }

    func line(_ time: String, _ level: String, _ message: String, _ fields: [(String, String)]) -> String {
        switch settings.values.format {
        case .json:
            var object: JSONObject = ["time": .string(time), "level": .string(level), "message": .string(message)]
            for (key, value) in fields { object[key] = .string(value) }
            return TerminalText.escaped(JSONValue.object(object).text) + "\n"
        case .text:
            let tail = fields.map { key, value in
                let plain = value.utf8.allSatisfy { $0 > 0x20 && $0 != 0x22 && $0 != 0x7F } && !value.isEmpty
                return " \(key)=\(plain ? value : JSONValue.string(value).text)"
            }
            let padded = level + String(repeating: " ", count: max(0, 8 - level.count))
            return TerminalText.escaped("\(time) \(padded) \(message)\(tail.joined())") + "\n"
        }
    }
}
