import EventModel
import Foundation
import SansIO
import TLS

/// Writes the files of an edge that enrolls. An edge that was enrolled before keeps its configuration, data and access keys.
package struct EdgeInstaller {
    /// The settings of a new configuration.
    package struct Options {
        var api: NodeEndpoint?
        var admin: NodeEndpoint?
        var proxy: String?
        var isManaged: Bool
        /// The PEM files with which the listeners serve HTTPS.
        package var tls: (certificate: String, key: String)?
        package var allowsPlainHTTP: Bool = false

        package init(api: NodeEndpoint?, admin: NodeEndpoint?, proxy: String?, isManaged: Bool) {
            (self.api, self.admin, self.proxy, self.isManaged) = (api, admin, proxy, isManaged)
        }

        /// The line with `tls` or `plainHTTP` for a listener; empty if it needs none. The API gets HTTPS on loopback too.
        fileprivate func transport(isAdmin: Bool) throws(JoinFailure) -> String {
            let host: String = (isAdmin ? admin : api)?.host ?? "127.0.0.1"
            let start: String = isAdmin ? "\n  " : "\n    "
            if HostCheck.isLoopback(host), isAdmin || tls == nil { return "" }
            if let tls {
                let quoted: (String) -> String = { JSONValue.string(URL(fileURLWithPath: $0).path).text }
                return "\(start)tls: {certificate: \(quoted(tls.certificate)), key: \(quoted(tls.key))}"
            }
            guard allowsPlainHTTP else {
                throw JoinFailure(
                    "\(isAdmin ? "--admin-listen" : "--listen") \(host) would serve plain HTTP to the network. Add "
                        + "--tls-certificate and --tls-key, or --plain-http if the network is protected otherwise"
                )
            }
            return "\(start)\(ListenerReader.plainKey): true"
        }
    }

    /// The new private key as PEM text. It is stored before the token is spent, so an interrupted join can be repeated.
    package let key: String
    package let proxy: ProxySettings
    /// Whether the configuration existed.
    package let isReplacing: Bool
    /// The configuration's `uplink.retentionHours`.
    package let retentionHours: Int?

    /// In the data directory, from the join until the edge's first start.
    package static let guardrailsFile: String = "guardrails.json"

    private let layout: JoinLayout
    private let edge: EdgeInvitation
    private let files: CertificateFiles
    private let configuration: String
    /// The file of ``key`` until the join is complete. Each token has its own, because an earlier key may be revoked.
    private let pendingKey: String
    private let isResumed: Bool

    package init(_ token: JoinToken, _ edge: EdgeInvitation, layout given: JoinLayout, options: Options) throws {
        var layout = given
        let existing = try? TextFile.read(layout.configuration)
        configuration = try existing ?? Self.configuration(token, edge, layout, options)
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: layout.configuration)
        // Its certificate may be missing, expired or revoked, so most problems do not count yet.
        let reading = try ConfigurationFile.read(configuration, file: layout.configuration, environment: environment)
        isReplacing =
            existing != nil && reading.configuration.node == edge.name
            && reading.tree["uplink"]?["enrolledBy"]?["cell"]?.text == "\(token.authority)/\(token.cell)"
        retentionHours = reading.tree["uplink"]?["retentionHours"]?.text.flatMap { Int($0) }
        if !isReplacing { try layout.checkUnused() }
        guard options.isManaged || reading.tree["uplink"]?["fleet"] == nil else {
            throw JoinFailure("--no-fleet changes no existing file; remove uplink.fleet from \(layout.configuration)")
        }
        guard isReplacing || !(layout.folder + "/").hasPrefix(layout.data + "/") else {
            throw JoinFailure("--config must be outside the data directory, because the root key is written beside it")
        }
        let problems =
            reading.problems.filter { $0.path == "admin" || ["proxy", "listeners"].contains(where: $0.path.isWithin) }
            .map(\.description) + AddressCheck.problems(of: reading)
        guard problems.isEmpty, let files = reading.certificateFiles, let keyFile = files.privateKeyFile else {
            let all = problems.isEmpty ? reading.problems.map(\.description) : problems
            throw ConfigurationFile.Invalid(file: "The edge's configuration", problems: all)
        }
        (layout.data, layout.key) = (reading.configuration.dataDirectory, keyFile)
        (self.layout, self.edge, self.files, proxy) = (layout, edge, files, reading.configuration.proxy)
        pendingKey = layout.pendingKeys(of: token)
        isResumed = FileManager.default.fileExists(atPath: pendingKey)
        key = isResumed ? try TextFile.read(pendingKey) : try SigningRequest.makeKey()
        try layout.makeDirectory(layout.folder)
        try layout.write(key.utf8, to: pendingKey)
    }

    /// A store that trusts the roots of the token, and has no certificate.
    package func makeTrust() throws -> CertificateStore {
        try layout.trust(edge.roots, through: pendingKey + ".roots")
    }

    /// Cleans up after the cell has refused the token.
    package func abandon() {
        if !isResumed { unlink(pendingKey) }
    }

    /// Writes the files and creates the missing accounts. `report` gets each line at once, because secrets are shown only once.
    package func install(_ credentials: EdgeCredentials, report: (String) -> Void) throws {
        try layout.makeDirectory(layout.data)
        if let guardrails = credentials.guardrails {
            try layout.write(RecordCoding.encode(guardrails), to: "\(layout.data)/\(Self.guardrailsFile)")
        }
        try layout.write(key.utf8, to: layout.key)
        try credentials.install(in: files, owner: layout.owner)
        report("Wrote the key and the certificate of \(edge.name) to \(layout.data)")
        if isReplacing {
            report("Kept \(layout.configuration) as it is, whatever the options and the token's seeds are")
        } else {
            let token = "\(layout.folder)/admin.token"
            let rootKey = "\(layout.folder)/\(layout.rootKeyName())"
            for path in [token, rootKey] where !FileManager.default.fileExists(atPath: path) {
                try layout.write((SealingKey.generate() + "\n").utf8, to: path)
            }
            try layout.write(configuration.utf8, to: layout.configuration)
            report("Wrote \(layout.configuration)")
            report(RootKeySource.advice(forFile: rootKey))
        }
        let tenants = try TenantFiles(layout.configuration)
        let present = try tenants.tenants().map(\.account)
        for account in edge.accounts.compactMap({ AccountID($0) }) where !present.contains(account) {
            let organization = edge.organization.map { IdentityFile.Organization(id: $0, paths: []) }
            let key = try tenants.add([.init(account: account, name: nil)], organization: organization)[0]
            report("The access key of account \(account), which is not shown again:")
            report("  export AWS_ACCESS_KEY_ID=\(key.id) AWS_SECRET_ACCESS_KEY=\(key.secret)")
        }
        unlink(pendingKey)
    }

    static func configuration(
        _ token: JoinToken,
        _ edge: EdgeInvitation,
        _ layout: JoinLayout,
        _ options: Options
    ) throws(JoinFailure) -> String {
        func quoted(_ text: String) -> String { JSONValue.string(text).text }
        func list(_ texts: [String]) -> String { "[\(texts.map(quoted).joined(separator: ", "))]" }
        let fleet = """
              fleet:  # what the templates of that cell may change here
                manage: [\(NodeConfiguration.Fleet.parts.joined(separator: ", "))]
                secrets: \(quoted(layout.folder + "/secrets"))

            """
        return """
            cell: \(quoted(edge.name))
            node: \(quoted(edge.name))
            data: \(quoted(layout.data))
            trustDomain: \(quoted(edge.trustDomain))
            role: edge
            listeners:
              - host: \(quoted(options.api?.host ?? "127.0.0.1"))
                port: \(options.api?.port ?? 8080)\(try options.transport(isAdmin: false))
            admin:
              host: \(quoted(options.admin?.host ?? "127.0.0.1"))
              port: \(options.admin?.port ?? 9090)\(try options.transport(isAdmin: true))
              users:
                - {name: admin, role: operator, tokenFile: \(quoted(layout.folder + "/admin.token"))}
            identities:
              file: \(quoted(layout.data + "/identities.json"))
              sealingKeyFile: \(quoted(layout.folder + "/identities.key"))
            encryption:
              rootKey: {file: \(quoted(layout.folder + "/" + layout.rootKeyName()))}
            peers:  # the node keeps these files up to date
              certificate: \(quoted(layout.data + "/node.pem"))
              key: \(quoted(layout.data + "/node.key"))
              roots: \(quoted(layout.data + "/ca.pem"))
              revocationLists: \(list([layout.data + "/crl.pem"]))
            uplink:
              seeds: \(list(edge.seeds))
              retentionHours: 336  # how long events from and for this edge wait for the link
              enrolledBy:
                cell: \(quoted("\(token.authority)/\(token.cell)"))
                addresses: \(list(Set(token.members.values).sorted()))
            \(options.isManaged ? fleet : "")\
            \(options.proxy.map { $0 == "env" ? "proxy: {fromEnvironment: true}\n" : "proxy: {url: \(quoted($0))}\n" } ?? "")
            """
    }
}
