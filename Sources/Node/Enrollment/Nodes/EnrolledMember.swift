import EventModel
import Logging
import NIOCore
import NodeCluster
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Transport

/// Runs the ``MemberControl`` of a node with `peers.enrolledBy` on files and sockets. Belongs to the shard.
package final class EnrolledMember {
    package typealias Report = @Sendable (CertificateEvent, _ isOfPeers: Bool) -> Void

    private let control: MemberControl
    private let links: [PeerLinks]

    /// Starts it. Nil without `peers.enrolledBy`.
    package init?(
        _ configuration: NodeConfiguration,
        peers: CertificateStore,
        listeners: [CertificateStore],
        on eventLoop: any EventLoop,
        log: Logger,
        report: @escaping Report
    ) throws {
        guard let cluster = configuration.cluster, let registrar = cluster.peers.registrar,
            let own = NodeIdentity(authority: cluster.trustDomain, cell: configuration.cell, node: configuration.node)
        else { return nil }
        let api: String? = configuration.renewedListenerFiles?.certificateChainFile
        let files: CredentialFiles = CredentialFiles(
            peers: peers,
            listeners: listeners.filter { $0.files.certificateChainFile == api },
            dataDirectory: configuration.dataDirectory
        )
        let proxy: ProxySelector? = cluster.uplink == nil ? nil : configuration.proxy.forConfiguredServers
        let verified: PeerLinks = try PeerLinks.forControl(peers, eventLoop: eventLoop, proxy: proxy)
        let unverified: PeerLinks = try PeerLinks.unverified(eventLoop: eventLoop, settings: .rosters, proxy: proxy)
        links = [verified, unverified]
        control = MemberControl(
            own: own,
            trustDomain: cluster.trustDomain,
            role: .node,
            registrar: registrar,
            issuer: cluster.enrollment?.issuerSettings,
            ports: TrustPorts(
                peers,
                side: SideWork(eventLoop: eventLoop),
                clock: EventLoopClock(eventLoop: eventLoop),
                log: log
            ),
            files: files,
            links: RenewalLinks(verified: verified, unverified: unverified)
        )
        control.renewal.publish(to: files, report: report)
        control.start()
    }

    package func stop() {
        control.stop()
        for link in links { _ = link.close(within: .zero) }
    }
}

extension CertificateRenewal {
    /// Reports what the stores of a node say about new files, and keeps the status where the doctor and the metrics read it.
    func publish(to files: CredentialFiles, report: @escaping EnrolledMember.Report) {
        onInstalled = {
            let events: CredentialFiles.Events = files.takeEvents()
            for event in events.peers { report(event, true) }
            for event in events.listeners { report(event, false) }
        }
        onStatus = { [unowned self] in
            var status: CertificateRenewalStatus = CertificateRenewalStatus()
            status.renewals = renewals
            status.problem = problem
            files.peers.note(status)
        }
        onStatus()
    }
}

extension TrustPorts {
    /// Those of production.
    init(_ peers: CertificateStore, side: any SidePort, clock: any ClockPort, log: Logger) {
        self.init(
            certificates: OpenSSLCertificates(),
            trust: NodeTrustStore(peers),
            side: side,
            clock: clock,
            log: TrustLog(log)
        ) {
            UInt64.random(in: .min ... .max)
        }
    }
}

extension PeerLinks {
    /// Links of their own, so that failed attempts do not delay the reconnects for events.
    static func forControl(
        _ peers: CertificateStore,
        eventLoop: any EventLoop,
        proxy: ProxySelector?,
        isForInquiries: Bool = false
    )
        throws -> PeerLinks
    {
        let tls: TLSContext = try peers.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2,
            isForInquiries: isForInquiries
        )
        return PeerLinks(
            eventLoop: eventLoop,
            tls: tls,
            settings: .rosters,
            seed: .random(in: .min ... .max),
            proxy: proxy
        )
    }
}
