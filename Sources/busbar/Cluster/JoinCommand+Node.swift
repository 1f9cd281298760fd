import AdminAPI
import ArgumentParser
import Enrollment
import NodeSettings
import SansIO

extension JoinCommand {
    /// Makes this machine a member of a cell, or the first node of a new one, with certificates that it gets for the token.
    func enroll(_ text: String, _ token: JoinToken, _ node: NodeInvitation, _ layout: JoinLayout) async throws {
        let isFirst = token.members.isEmpty
        guard [certificate, key, roots, proxy].allSatisfy({ $0 == nil }) else {
            throw ValidationError(
                "The token comes with certificates, and takes no --certificate, --key, --roots or --proxy"
            )
        }
        guard isFirst || listen == nil && adminListen == nil && gossipPort == nil else {
            throw ValidationError(
                "The token invites a member, which takes no --listen, --admin-listen or --gossip-port"
            )
        }
        if NodeInstaller.isComplete(token, layout: layout) {
            print("The files of \(node.name) are complete.")
        } else {
            try await install(text, token, node, layout)
        }
        NodeInstaller.cleanUp(layout)
        guard isFirst else {
            return try await startMember(JoinClient(token: text, layout: layout), of: token.cell, layout)
        }
        print("Cell \(token.cell) has keys of its own, and its backups are useless without them: run `busbar kit`.")
        guard try startUnit(layout, advice: "Start it with") else { return }
        let client = try AdminOptions.parse(["--config", layout.configuration]).client(nil)
        let deadline = ContinuousClock.now + .seconds(wait)
        while try client.ifAvailable(\.cell)?.serving != true {
            guard .now < deadline else {
                throw JoinFailure("\(node.name) does not serve after \(wait) s; `busbar doctor` shows why")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        print("\(node.name) serves cell \(token.cell).")
    }

    private func install(_ text: String, _ token: JoinToken, _ node: NodeInvitation, _ layout: JoinLayout) async throws
    {
        let given = peerAddress(for: token)
        let installer = try NodeInstaller(token, layout: layout)
        let response: NodeEnrollmentRequest.Response
        do {
            response = try await JoinClient(token: text, trusting: installer.makeTrust()).enroll(
                installer.keys,
                host: given?.host
            )
        } catch let refusal as JoinClient.Refusal {
            installer.abandon()
            throw refusal
        }
        let own = NodeEndpoint(host: response.host, port: given?.port ?? token.peerPort)
        try Self.repeatably { print(try installer.install(response.credentials)) }
        guard let keyRing = response.keyRing else {
            return try await fetchFiles(JoinClient(token: text, layout: layout), token, at: "\(own)", layout)
        }
        var cell = CellFounding(
            configuration: layout.configuration,
            data: layout.data,
            cell: token.cell,
            node: node.name,
            trustDomain: node.trustDomain,
            address: own,
            ipAddress: CellFounding.ipAddress(of: own.host) ?? response.callerHost,
            issuer: (node.issuer, node.addresses.values.sorted())
        )
        cell.seeds = response.seeds
        cell.gossip.port = gossipPort ?? cell.gossip.port
        cell.api = listen.flatMap { NodeEndpoint(text: $0) } ?? cell.api
        cell.admin = adminListen.flatMap { NodeEndpoint(text: $0) } ?? cell.admin
        try Self.repeatably { for line in try installer.found(cell, keyRing: keyRing) { print(line) } }
    }
}
