import EventModel
import SansIO

/// A report between cells. Both sides apply the limits, so no cell can enlarge the story of another at will.
extension HopReport {
    private static let maximumBytes: Int = 256 << 10
    private static let maximumBriefBytes: Int = 32 << 10
    private static let maximumLineLength: Int = 2_048
    private static let maximumHops: Int = 256

    var encoded: [UInt8] {
        var object: JSONObject = [
            "status": .string(status.rawValue), "rank": .integer(finding.rank),
            "kind": .string(finding.cause.kind.rawValue), "text": .string(Self.line(finding.cause.text)),
            "advice": .string(Self.line(finding.cause.advice)), "placeStatus": .string(finding.status.rawValue),
            "lines": .array(Self.limited(lines).map(JSONValue.string)),
            "hops": .array(hops.prefix(Self.maximumHops).map(\.json)),
        ]
        for (name, prose) in [("textParts", finding.cause.diagnosis), ("adviceParts", finding.cause.guidance)]
        where prose.text.utf8.count <= Self.maximumLineLength {
            object[name] = prose.json
        }
        object["briefLines"] = briefLines.map {
            .array(Self.limited($0, to: Self.maximumBriefBytes).map(JSONValue.string))
        }
        object["place"] = finding.place.map(JSONValue.string)
        return JSONValue.object(object).bytes
    }

    /// Kinds and statuses of later releases read as `unknown` and `notFollowed`.
    init?(decoding bytes: [UInt8]) {
        guard let object = JSONObject(untrusted: bytes, payloads: ["text", "advice", "lines", "briefLines"]),
            let rank = object["rank"]?.integer,
            let text = object["text"]?.string, let advice = object["advice"]?.string,
            let lines = object["lines"]?.array, let hops = object["hops"]?.array
        else { return nil }
        let finding = Finding(
            // No report hides an event that the asking cell has given up itself.
            rank: max(1, rank),
            cause: .init(
                kind: Self.kind(object["kind"]),
                text: Prose(Self.line(text), parts: object["textParts"]),
                advice: Prose(Self.line(advice), parts: object["adviceParts"])
            ),
            place: object["place"]?.string.map(Self.line),
            status: Self.status(object["placeStatus"])
        )
        self.init(
            status: Self.status(object["status"]),
            finding: finding,
            lines: Self.limited(lines.compactMap(\.string))
        )
        briefLines = object["briefLines"]?.array.map {
            Self.limited($0.compactMap(\.string), to: Self.maximumBriefBytes)
        }
        for value in hops.prefix(Self.maximumHops) {
            guard let hop = value.object, let place = hop["arn"]?.string, let depth = hop["depth"]?.integer,
                (1...Self.maximumHops).contains(depth)
            else { return nil }
            let (status, cause) = (Self.status(hop["status"]), Self.kind(hop["cause"]))
            self.hops.append(EventStory.Hop(place: Self.line(place), status: status, cause: cause, depth: depth))
        }
    }

    static func limited(_ lines: [String], to most: Int = maximumBytes) -> [String] {
        var (kept, bytes): ([String], Int) = ([], 0)
        for text in lines.lazy.filter({ !$0.isEmpty }).map(line) {
            bytes += text.utf8.count + 16
            guard bytes <= most else { return kept + ["The rest is left out. A node of that cell shows all."] }
            kept.append(text)
        }
        return kept
    }

    /// A line feed in a tenant's text must not begin a line of its own.
    private static func line(_ text: String) -> String {
        let parts = text.utf8.prefix(maximumLineLength).split(separator: 0x0A, omittingEmptySubsequences: false)
        return parts.map { CombiningMarks.limited(String(decoding: $0, as: UTF8.self)) }.joined(separator: "\\n")
    }

    private static func status(_ value: JSONValue?) -> EventStory.Hop.Status {
        value?.string.flatMap(EventStory.Hop.Status.init) ?? .notFollowed
    }

    private static func kind(_ value: JSONValue?) -> EventStory.Cause.Kind {
        value?.string.flatMap(EventStory.Cause.Kind.init) ?? .unknown
    }
}
