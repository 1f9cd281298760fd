import EventModel
import StorePorts

/// Numbers the bodies of entries, from 0. Only identical copies of one event get the same number.
///
/// Equal bytes of different events stay apart, so that the size of a frame tells no account what another one sends.
package struct BodyIndex {
    private struct Key: Hashable {
        let account: UInt64
        let event: UInt64
        let count: Int
    }

    private struct Body {
        let key: Key
        let bytes: ArraySlice<UInt8>
    }

    /// A reference to a smaller body saves too little.
    private static let minimumBytes: Int = 32

    private var bodies: [Body] = []
    private var numbers: [Key: Int] = [:]
    /// The targets of a bus mostly get the same events in the same order, so this body is tried first.
    private var expected: Int = 0

    package init() {}

    /// The number of different bodies.
    package var count: Int { bodies.count }

    /// The number of an entry's body. It equals the former ``count`` if the body is new.
    package mutating func number(of entry: ForwardEntry) -> Int {
        let bytes: ArraySlice<UInt8> = entry.body
        let key: Key = Key(account: entry.sourceAccount.number, event: entry.id.event, count: bytes.count)
        let known: Int? = expected < bodies.count && bodies[expected].key == key ? expected : numbers[key]
        if let known, bytes.count >= Self.minimumBytes, Self.areIdentical(bytes, bodies[known].bytes) {
            expected = known + 1
            return known
        }
        if known == nil { numbers[key] = bodies.count }
        bodies.append(Body(key: key, bytes: bytes))
        return bodies.count - 1
    }

    private static func areIdentical(_ left: ArraySlice<UInt8>, _ right: ArraySlice<UInt8>) -> Bool {
        assert(left.count == right.count, "the size is a part of the key")
        return left.withUnsafeBytes { left in
            right.withUnsafeBytes { left.baseAddress == $0.baseAddress || left.commonSuffixCount(with: $0) == $0.count }
        }
    }
}

extension ForwardEntry {
    /// The end of ``content`` that other deliveries of the event may have too: the event, or the payload of a message.
    package var body: ArraySlice<UInt8> { isMessage ? TargetMessage.payload(in: content) : content }
}
