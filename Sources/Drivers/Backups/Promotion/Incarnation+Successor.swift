import SansIO

extension Incarnation {
    /// 2020-01-01. Peers refuse an epoch above the seconds since 1970, so this leaves room for clocks that are behind.
    private static let originSeconds: Int64 = 1_577_836_800

    /// The incarnation that a promotion begins. Its epoch follows the clock, so that it also supersedes earlier promotions that its
    /// backup does not know, such as one from another bucket.
    func successor(at now: Timestamp, id: UInt64) throws -> Incarnation {
        guard epoch < .max else { throw PromotionFailure("no incarnation can follow \(self)") }
        return Incarnation(epoch: max(epoch + 1, UInt64(clamping: now.seconds - Self.originSeconds)), id: id)
    }
}
