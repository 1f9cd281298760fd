/// The origins that promotions and restores have given a store. The former incarnation may go on sending under the earlier ones.
package struct StoreOrigins: Equatable, Sendable {
    private struct Promotion: Equatable {
        let origin: UInt64
        /// Events with lower sequences were accepted before the promotion.
        let firstSequence: UInt64
    }

    /// The row is not encrypted, because a promotion writes it to a closed store.
    package static let key: String = "promoted/origins"
    /// The row of ``initial``.
    package static let initialKey: String = "meta/origin"

    private var promotions: [Promotion]
    /// The origin that the store began with.
    package var initial: UInt64 = 0

    package init(_ row: [UInt8]? = nil) {
        promotions = String(decoding: row ?? [], as: UTF8.self).split(separator: " ").compactMap { item in
            let numbers = item.split(separator: ":").compactMap { UInt64($0) }
            return numbers.count == 2 ? Promotion(origin: numbers[0], firstSequence: numbers[1]) : nil
        }
    }

    package var row: [UInt8] {
        Array(promotions.map { "\($0.origin):\($0.firstSequence)" }.joined(separator: " ").utf8)
    }

    package var current: UInt64 { promotions.last?.origin ?? initial }

    /// Adds an origin, unless it is the current one already.
    package mutating func add(_ origin: UInt64, from sequence: UInt64) {
        if origin != current { promotions.append(Promotion(origin: origin, firstSequence: sequence)) }
    }

    /// The earlier origins under which an event may have been sent, the latest first.
    package func former(of event: UInt64) -> [UInt64] {
        guard let last = promotions.last, event < last.firstSequence else { return [] }
        let earlier = [initial] + promotions.map(\.origin)
        return zip(earlier, promotions).filter { event < $1.firstSequence }.map(\.0).reversed()
    }
}
