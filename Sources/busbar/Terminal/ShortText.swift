import EventModel
import NodeSettings
import SansIO

/// Short forms of names, ages and numbers for tables.
enum ShortText {
    /// The service and the name in an ARN, with the account if it is another one: `sqs:orders`. Rules have only their name.
    static func name(_ text: String, in account: String? = nil) -> String {
        guard let arn = ARN(text) else { return text }
        var resource = arn.resource
        // An API destination has a random part behind its name.
        if resource.hasPrefix("api-destination/") {
            resource = resource.split(separator: "/").prefix(2).joined(separator: "/")
        }
        let place = account == nil || arn.account == account ? "" : "\(arn.account):"
        if resource.hasPrefix("rule/") { return place + resource.dropFirst("rule/".count) }
        // A subscriber has an ID behind its name.
        if arn.service == "events", resource.hasPrefix("subscriber/") {
            return place + resource.split(separator: "/").dropFirst().prefix(1).joined()
        }
        for kind in ["function:", "schedule/"] where resource.hasPrefix(kind) { resource.removeFirst(kind.count) }
        return "\(arn.service):\(place)\(resource)"
    }

    /// How long ago something was: `42 s`, `5 min`, `3 h` or `2 d`.
    static func age(_ time: Int?, now: Timestamp) -> String {
        guard let time else { return "-" }
        let seconds = max(0, (now.milliseconds - Int64(time)) / 1_000)
        switch seconds {
        case ..<120: return "\(seconds) s"
        case ..<7_200: return "\(seconds / 60) min"
        case ..<172_800: return "\(seconds / 3_600) h"
        default: return "\(seconds / 86_400) d"
        }
    }

    /// A text without line breaks and control characters, cut to some characters.
    static func cut(_ text: String, to most: Int) -> String {
        let line = String(text.map { $0.unicodeScalars.contains(where: TerminalText.isUnsafe) ? " " : $0 })
        return line.count > most ? line.prefix(max(0, most - 1)) + "…" : line
    }

    /// A number of things: `1 letter`, `2 letters`.
    static func count(_ number: Int, _ name: String) -> String { "\(number) \(name)\(number == 1 ? "" : "s")" }

    /// Reads a duration such as `90s`, `30m`, `12h` or `7d`; nil for any other text.
    static func duration(_ text: String) -> Duration? {
        let units: [Character: Int64] = ["s": 1, "m": 60, "h": 3_600, "d": 86_400]
        guard let unit = text.last.flatMap({ units[$0] }), let number = Int64(text.dropLast()),
            (0...1_000_000).contains(number)
        else { return nil }
        return .seconds(number * unit)
    }
}
