/// The terms of an upper bound for the size of payloads.
public struct PayloadBound: Sendable, Equatable {
    /// How often one byte of the event can occur.
    public var copies: Int = 0
    /// Bytes that are the same for every event.
    public var constant: Int = 0
    /// How many values of the ``TransformContext`` occur.
    public var contextValues: Int = 0
}

extension TargetInput {
    /// How large payloads can become. For an expression, it is only an estimate.
    public var bound: PayloadBound {
        switch self {
        case .event, .path, .expression: PayloadBound(copies: 1)
        case .constant(let text): PayloadBound(constant: text.count)
        case .transformer(let transformer): transformer.bound
        }
    }
}

extension PayloadBound {
    init(_ text: TemplateText, _ parts: [TemplatePart], _ tree: PathTree) {
        self.init(constant: text.bytes.count)
        var uses = [Int](repeating: 0, count: tree.takesList.count)
        for part in parts {
            switch part.content {
            case .literal, .unknown: break
            case .variable(let slot): uses[slot] += 1
            case .ruleARN, .ruleName, .ingestionTime: contextValues += 1
            case .event(let slots):
                for slot in slots { uses[slot] += 1 }
                constant += EventSummary.fields.reduce(0) { $0 + $1.name.utf8CodeUnitCount + 1 }
            }
        }
        copies = tree.overlap(uses, below: 0)
    }
}

extension PathTree {
    /// How many uses of slots can select the same byte. Different names and indexes select different bytes, but `[*]` overlaps
    /// with every index. The length of a path bounds the recursion.
    fileprivate func overlap(_ uses: [Int], below index: Int) -> Int {
        let node = nodes[index]
        let named = node.names.map { overlap(uses, below: $0.node) }.max() ?? 0
        let indexed = node.indexes.map { overlap(uses, below: $0.node) }.max() ?? 0
        let all = node.all.map { overlap(uses, below: $0) } ?? 0
        return (node.slot.map { uses[$0] } ?? 0) + max(named, indexed + all)
    }
}
