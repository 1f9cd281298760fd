import AdminAPI
import ArgumentParser
import Enrollment
import NodeCluster
import NodeSettings
import SansIO

extension JoinCommand {
    /// Makes this machine an edge.
    func enroll(_ text: String, _ token: JoinToken, _ edge: EdgeInvitation, _ layout: JoinLayout) async throws {
        guard [address, certificate, key, roots].allSatisfy({ $0 == nil }), gossipPort == nil else {
            throw ValidationError(
                "The token invites an edge, which takes no --address, --certificate, --key, --roots or --gossip-port"
            )
        }
        var options = EdgeInstaller.Options(
            api: listen.flatMap { NodeEndpoint(text: $0) },
            admin: adminListen.flatMap { NodeEndpoint(text: $0) },
            proxy: proxy,
            isManaged: !noFleet
        )
        if let tlsCertificate, let tlsKey { options.tls = (tlsCertificate, tlsKey) }
        options.allowsPlainHTTP = plainHTTP
        let installer = try EdgeInstaller(token, edge, layout: layout, options: options)
        let credentials: EdgeCredentials
        do {
            credentials = try await JoinClient(token: text, trusting: installer.makeTrust(), proxy: installer.proxy)
                .enroll(installer)
        } catch JoinError.refused(let reason) {
            installer.abandon()
            throw JoinError.refused(reason)
        }
        try Self.repeatably { try installer.install(credentials) { print($0) } }
        let command =
            ["systemctl"] + (installer.isReplacing ? ["restart"] : ["enable", "--now"]) + ["busbar@\(layout.instance)"]
        guard start else {
            return print(
                "Connect it with `\(command.joined(separator: " "))`, or `busbar serve --config \(layout.configuration)`."
            )
        }
        _ = StandardStreams.flush()
        try Self.execute(command)
        let client = try AdminOptions.parse(["--config", layout.configuration]).client(nil)
        let deadline = ContinuousClock.now + .seconds(wait)
        while try client.ifAvailable(\.cluster)?.dialled?.contains(where: \.isUp) != true {
            guard .now < deadline else {
                throw JoinFailure(
                    "\(edge.name) has no uplink after \(wait) s, and keeps trying; `busbar doctor` shows why"
                )
            }
            try await Task.sleep(for: .milliseconds(500))
        }
        print("\(edge.name) is connected.")
    }
}
