import Arrivals
import EventModel
import EventShapes
import SansIO

/// The source and the detail type of sampled events. Raw events have neither, and are one kind.
package struct SampledKind: Hashable, Sendable {
    package static let maximumBytes: Int = 400

    package let source: TextKey?
    package let detailType: TextKey?

    /// Nil if the texts are too long.
    package init?(source: String?, detailType: String?) {
        guard (source?.utf8.count ?? 0) + (detailType?.utf8.count ?? 0) <= Self.maximumBytes else { return nil }
        (self.source, self.detailType) = (source.map { TextKey($0) }, detailType.map { TextKey($0) })
    }
}

/// The types of the fields of one event, as ``FieldTypes/init(of:in:)`` finds them. It has only fingerprints of their names.
package struct FieldSample {
    /// In the order of the event.
    fileprivate var fields: [UInt64] = []
    fileprivate var types: [UInt64: FieldTypes] = [:]

    private static let separator: [UInt8] = [UInt8(ascii: ".")]
    /// Enough for most events, so that nothing is allocated again while one is read.
    private static let usualFields: Int = 48
    private static let usualDepth: Int = 8

    /// Nil unless the bytes from `start` on are JSON.
    package init?(_ bytes: [UInt8], from start: Int) {
        do throws(JSONError) { try read(JSONReader(bytes, from: start)) } catch { return nil }
    }

    /// The number of pairs of a field and a type.
    fileprivate var typeCount: Int { types.values.reduce(0) { $0 + $1.rawValue.nonzeroBitCount } }

    func types(of name: TextKey) -> FieldTypes { types[Fingerprint.of(name.text.utf8)] ?? [] }

    private mutating func read(_ start: JSONReader) throws(JSONError) {
        var reader: JSONReader = start
        // The fields of the containers that have begun; nil for the event itself.
        var open: [UInt64?] = []
        open.reserveCapacity(Self.usualDepth)
        fields.reserveCapacity(Self.usualFields)
        types.reserveCapacity(Self.usualFields)
        while case var token = try reader.next(), token.kind != .end {
            var field: UInt64? = open.last ?? nil
            if token.kind == .key {
                let key: ArraySlice<UInt8> =
                    token.hasEscapes ? JSONStrings.utf8(reader.bytes, token)[...] : reader.bytes[token.range]
                let parent: UInt64? = field.map { Fingerprint.of(Self.separator, after: $0) }
                field = parent.map { Fingerprint.of(key, after: $0) } ?? Fingerprint.of(key)
                token = try reader.next()
            }
            // The literal of an empty set would take as long as all the rest.
            var type: FieldTypes?
            switch token.kind {
            case .objectEnd, .arrayEnd: open.removeLast()
            case .arrayStart: open.append(field)
            case .objectStart:
                open.append(field)
                type = .object
            case .string: type = .string
            case .number: type = .number
            case .true, .false: type = .boolean
            case .null: type = .null
            case .key, .end: break
            }
            guard let field, let type else { continue }
            if let former = types.updateValue(type, forKey: field) {
                types[field] = former.union(type)
            } else {
                fields.append(field)
            }
        }
    }
}

/// A field that events have stopped having with its type.
package struct FieldLoss: Sendable {
    private let field: UInt64
    package let was: FieldTypes
    package let now: FieldTypes

    fileprivate init(_ field: UInt64, was: FieldTypes, now: FieldTypes) {
        (self.field, self.was, self.now) = (field, was, now)
    }

    package func concerns(_ name: TextKey) -> Bool { Fingerprint.of(name.text.utf8) == field }
}

/// Follows the fields in the samples of one bus, and tells when one that subscribers could rely on has gone.
///
/// It follows all fields, so its cost does not grow with the subscribers.
package struct FieldHistory {
    /// What one sample has shown.
    package struct Change {
        package var losses: [FieldLoss] = []
        /// Whether it has a field that the samples before it lacked.
        package var hasGain: Bool = false
    }

    /// One field with one type.
    private struct Track {
        let field: UInt64
        let type: FieldTypes
        /// The latest samples in a row that had it, and that lacked it.
        var run: Int32 = 1
        var misses: Int32 = 0
        /// For how many further samples it counts as reliable. While publishers are replaced one by one, their events mix.
        var trust: Int32 = 0
    }

    private struct Kind {
        var tracks: [Track] = []
        /// The number of its latest sample.
        var sampled: UInt64 = 0
    }

    package static let maximumKinds: Int = 200
    private static let reliableRun: Int32 = 100
    private static let missesOfLoss: Int32 = 20
    private static let trustedSamples: Int32 = 1_000
    private static let tracksPerKind: Int = 2_000
    private static let maximumTracks: Int = 20_000
    private static let allTypes: [FieldTypes] = [.string, .number, .boolean, .object, .null]

    private var kinds: [SampledKind: Kind] = [:]
    private var trackCount: Int = 0
    private var samples: UInt64 = 0

    package init() {}

    /// Whether the latest samples of a kind have a field with a type.
    package func has(_ name: TextKey, as type: FieldTypes, in kind: SampledKind) -> Bool {
        let field: UInt64 = Fingerprint.of(name.text.utf8)
        return kinds[kind]?.tracks.contains { $0.field == field && $0.type == type && $0.misses < Self.missesOfLoss }
            ?? false
    }

    package mutating func add(_ sample: FieldSample, of name: SampledKind) -> Change {
        var kind: Kind = kinds.removeValue(forKey: name) ?? Kind()
        trackCount -= kind.tracks.count
        var (change, foundTracks): (Change, Int) = (Change(), 0)
        for index in kind.tracks.indices {
            var track: Track = kind.tracks[index]
            let found: FieldTypes = sample.types[track.field] ?? []
            if found.contains(track.type) {
                foundTracks += 1
                change.hasGain = change.hasGain || track.misses >= Self.missesOfLoss
                (track.run, track.misses) = (min(track.run + 1, Self.reliableRun), 0)
            } else {
                (track.run, track.misses) = (0, track.misses + 1)
            }
            track.trust = track.run == Self.reliableRun ? Self.trustedSamples : max(0, track.trust - 1)
            if track.misses == Self.missesOfLoss {
                change.losses.append(FieldLoss(track.field, was: track.type, now: found))
            }
            kind.tracks[index] = track
        }
        kind.tracks.removeAll { $0.run == 0 && $0.trust == 0 }
        if foundTracks < sample.typeCount, Self.addTracks(of: sample, to: &kind.tracks) { change.hasGain = true }
        samples += 1
        kind.sampled = samples
        trackCount += kind.tracks.count
        kinds[name] = kind
        while kinds.count > Self.maximumKinds || trackCount > Self.maximumTracks,
            let oldest = kinds.min(by: { $0.value.sampled < $1.value.sampled })
        {
            trackCount -= oldest.value.tracks.count
            kinds[oldest.key] = nil
        }
        return change
    }

    /// Follows the fields and types that are new in a sample. Returns whether it has added any.
    private static func addTracks(of sample: FieldSample, to tracks: inout [Track]) -> Bool {
        var unknown: [UInt64: FieldTypes] = sample.types
        for track in tracks { unknown[track.field]?.subtract(track.type) }
        let former: Int = tracks.count
        for field in sample.fields where tracks.count < tracksPerKind {
            guard let types = unknown[field] else { continue }
            tracks += allTypes.filter(types.contains).map { Track(field: field, type: $0) }
        }
        return tracks.count > former
    }
}
