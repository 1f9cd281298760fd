import EventModel
import EventShapes
import Router
import SansIO

/// The fields of the data of one event, named as in patterns. A field within an array also has the type `array`.
struct EventFields: Hashable {
    static let maximumCount: Int = 2_000

    private(set) var types: [TextKey: FieldTypes] = [:]
    /// False if fields are left out because of the limits.
    private(set) var isWhole: Bool = true

    /// Nil if the event is too large.
    init?(_ event: RetainedEvent) {
        guard let value = event.document?.data.sampledValue else { return nil }
        var pending: [(name: String?, value: JSONValue, around: FieldTypes)] = [(nil, value, [])]
        while let (name, value, around) = pending.popLast() {
            if let key = name.map({ TextKey($0) }) {
                guard types.count < Self.maximumCount || types[key] != nil else {
                    isWhole = false
                    continue
                }
                types[key, default: []].formUnion(around.union(FieldTypes(of: value)))
            }
            for element in (value.array ?? []).reversed() { pending.append((name, element, .array)) }
            for member in (value.object?.members ?? []).reversed() {
                let path: String = name.map { "\($0).\(member.key)" } ?? member.key
                if path.utf8.count <= BrokenField.maximumNameBytes { pending.append((path, member.value, around)) }
            }
        }
    }

    /// As a pattern sees a field, for which an array stands for its elements.
    subscript(name: TextKey) -> FieldTypes { types[name]?.subtracting(.array) ?? [] }

    /// Leaves what another view of the same event has too.
    mutating func keep(alsoIn other: EventFields) {
        types = types.filter { other.types[$0.key] != nil }
        isWhole = isWhole && other.isWhole
    }
}

/// How the samples of one type differ from the recent events of that type, in one view of both.
final class TypeChange {
    struct Field {
        /// Empty if there are no recent events.
        let was: FieldTypes
        let now: FieldTypes
        let sample: SampleEvent
        let fields: EventFields
    }

    /// The newest events with which the samples are compared.
    private static let comparedEvents: Int = 100
    private static let maximumFields: Int = 5_000

    let first: SampleEvent
    private var events: Int = 0
    private var recent: [TextKey: (types: FieldTypes, events: Int)] = [:]
    /// Whether the recent events are a shape, in which `*` stands for the keys that look like data.
    private var isCollapsed: Bool = false
    /// The first sample with each set of fields.
    private var samples: [(sample: SampleEvent, fields: EventFields)] = []
    private var layouts: Set<EventFields> = []

    init(first: SampleEvent) { self.first = first }

    /// Whether there are recent events to compare with.
    var isKnown: Bool { events > 0 }
    var needsEvents: Bool { events < Self.comparedEvents }

    func add(recent fields: EventFields) {
        events += 1
        for (name, types) in fields.types where recent.count < Self.maximumFields || recent[name] != nil {
            recent[name, default: ([], 0)].types.formUnion(types)
            if types != .array { recent[name]?.events += 1 }
        }
    }

    func set(recent shape: EventShape) {
        (events, isCollapsed) = (shape.events, true)
        for field in shape.fields {
            let keys: [String] = field.steps.filter { $0 != .element }.map {
                if case .key(let key) = $0 { key.text } else { "*" }
            }
            let name: TextKey = TextKey(keys.joined(separator: "."))
            var known: (types: FieldTypes, events: Int) = recent[name] ?? ([], 0)
            known.types.formUnion(field.steps.contains(.element) ? field.types.union(.array) : field.types)
            if field.types != .array { known.events = max(known.events, field.events) }
            recent[name] = known
        }
    }

    func add(_ sample: SampleEvent) {
        if let fields = EventFields(sample.event), layouts.insert(fields).inserted { samples.append((sample, fields)) }
    }

    /// The samples in which a field has changed. With `mindsArrays`, it is a change if it has come into an array.
    func changes(of name: TextKey, mindsArrays: Bool) -> [Field] {
        guard isPublished(name), name.text.utf8.count <= BrokenField.maximumNameBytes else { return [] }
        guard isKnown else { return lackOfAll(name, was: []) }
        let own: (types: FieldTypes, events: Int)? = recent[name]
        guard let former = own ?? (isCollapsed ? recent[DataKeys.collapsing(name)] : nil) else { return [] }
        let was: FieldTypes = former.types.subtracting(.array)
        guard !was.isEmpty else { return [] }
        let isAlways: Bool = former.events == events
        let changed: [Field] = samples.compactMap { sample, fields in
            let now: FieldTypes = fields[name]
            if mindsArrays, was != .null, !former.types.contains(.array), fields.types[name]?.contains(.array) == true {
                return Field(was: was, now: .array, sample: sample, fields: fields)
            }
            // A field that can be absent can also be null.
            let isLacking: Bool = now.isEmpty || now == .null
            guard now.isDisjoint(with: was), isLacking ? isAlways && own != nil && fields.isWhole : was != .null else {
                return nil
            }
            return Field(was: was, now: now, sample: sample, fields: fields)
        }
        // A shape does not tell which of such keys the events had.
        return own == nil && isAlways ? changed + lackOfAll(name, was: was) : changed
    }

    private func lackOfAll(_ name: TextKey, was: FieldTypes) -> [Field] {
        guard let (sample, fields) = samples.first, samples.allSatisfy({ $0.fields.isWhole && $0.fields[name].isEmpty })
        else { return [] }
        return [Field(was: was, now: [], sample: sample, fields: fields)]
    }

    /// Whether only the samples have a field.
    func introduces(_ name: TextKey) -> Bool {
        isKnown && recent[isCollapsed ? DataKeys.collapsing(name) : name] == nil
            && samples.contains { !$0.fields[name].isEmpty }
    }

    /// The rest of an envelope comes from Busbar.
    private func isPublished(_ name: TextKey) -> Bool {
        guard case .envelope = first.type else { return true }
        return name.text.utf8.starts(with: "detail.".utf8)
    }
}
