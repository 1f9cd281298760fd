import EventModel
import NIOCore
import NIOPosix
import Replication
import SansIO
import TLS

/// Makes a member unfit to lead if peers or clients refuse one of its own certificates, or are about to.
struct CertificateFitness: Sendable {
    let stores: [CertificateStore]

    /// The other members disconnect a leader whose certificate has expired, so it must hand over before.
    private static let longestNotice: Duration = .seconds(300)

    /// Reports to the driver now and every second. Called on the event loop of the cell.
    func watch(_ driver: NIOLoopBound<CellDriver>) {
        let loop = driver.eventLoop
        driver.value.report(.certificate, problem: problem)
        loop.scheduleRepeatedAsyncTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
            // A store is locked while it reloads, which must not delay heartbeats.
            NIOThreadPool.singleton.runIfActive(eventLoop: loop) { problem }
                .map { driver.value.report(.certificate, problem: $0) }
        }
    }

    private var problem: String? {
        Self.expiry(of: stores.flatMap(\.status.validities), now: .system())
            ?? stores.compactMap(\.ownProblem).first.map { "its certificate is refused: \($0)" }
    }

    /// Only leaves count, because clients may know another path than an expired intermediate.
    static func expiry(of validities: [CertificateValidity], now: Timestamp) -> String? {
        let found = validities.first { item in
            item.kind == .own && now + min(longestNotice, (item.notAfter - item.notBefore) / 10) >= item.notAfter
        }
        return found.map { "its certificate \($0.name) is valid only until \(CivilTime($0.notAfter).iso8601)" }
    }
}
