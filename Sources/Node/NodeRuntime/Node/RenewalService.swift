import Enrollment
import Logging
import NIOCore
import NodeSettings
import TLS

/// Runs the ``EnrolledMember`` of a node with `peers.enrolledBy`.
struct RenewalService: Service {
    let configuration: NodeConfiguration
    let peers: CertificateStore
    let listeners: [CertificateStore]
    let eventLoop: any EventLoop
    let log: Logger
    let report: EnrolledMember.Report

    func run(until shutdown: Shutdown) async throws {
        let renewal = try await eventLoop.submit {
            let started = try EnrolledMember(
                configuration,
                peers: peers,
                listeners: listeners,
                on: eventLoop,
                log: log,
                report: report
            )
            return NIOLoopBound(started, eventLoop: eventLoop)
        }.get()
        await shutdown.wait()
        eventLoop.execute { renewal.value?.stop() }
    }
}
