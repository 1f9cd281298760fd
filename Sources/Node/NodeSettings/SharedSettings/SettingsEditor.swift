import EventModel
import Replication
import SansIO

/// Validates commands with the readers of the configuration file, as if the serving node's file had the cell's settings. Its methods
/// block.
package struct SettingsEditor: Sendable {
    let file: String
    let tree: FileNode
    let environment: [String: String]
    /// The configuration of the node's own file.
    package let own: NodeConfiguration
    let secrets: MemberSecrets

    /// What is wrong with a state on this node, or probably not intended.
    private struct Findings {
        var problems: [String] = []
        var warnings: [String] = []
    }

    /// The state as operators see it: until the cell shares the section `offsite`, it is that of this node's file.
    package func completing(_ state: CellState) -> CellState {
        var state: CellState = state
        let entries: [String: String] = SharedSettings.entries(of: tree, former: [:]) { _ in true }
        state.shareOffsite(startingWith: SettingKey.settings(in: entries))
        return state
    }

    /// The offsite backup that this node would run with a state.
    package func offsite(in state: CellState) -> SharedOffsite { SharedOffsite(state, own: sealing(as: state)) }

    private func sealing(as state: CellState) -> NodeConfiguration {
        var node: NodeConfiguration = own
        node.endpoints.sealing = secrets.sealingKey(for: state.entries)
        return node
    }

    /// The settings that are set at or below a name; all for an empty name.
    package func settings(named text: String, in state: CellState) throws -> [Setting] {
        let state: CellState = completing(state)
        guard !SettingName.isGroup(text) else {
            return state.settings.filter { text.isEmpty || $0.name.isWithin(text) }
        }
        let name: SettingName = try SettingName(text)
        if let value = try name.value(in: state) { return [Setting(name: text, value: value.text)] }
        try requireKnown(name)
        return []
    }

    /// - Throws: ``SettingsRefusal`` if the command would add a problem. Those that the state has already do not count.
    package func draft(_ command: SettingsCommand, on state: CellState, by author: String, at time: Timestamp) throws
        -> SettingsDraft
    {
        switch command {
        case .set(let text, let value):
            return try draft(SettingName(text), value, on: state, by: author, at: time)
        case .enableOffsite(let request):
            return try draft(request, on: completing(state), by: author, at: time)
        case .disableOffsite:
            var next: CellState = completing(state)
            next.change(SharedOffsite.location(of: nil), by: author, at: time)
            next.setBucketAccess(nil, by: author, at: time)
            return SettingsDraft(state: next, names: SettingKey.location)
        }
    }

    private func draft(
        _ name: SettingName,
        _ value: JSONValue?,
        on state: CellState,
        by author: String,
        at time: Timestamp
    )
        throws -> SettingsDraft
    {
        let former: CellState = SettingKey.isOffsite(name.entry) ? completing(state) : state
        guard !SettingKey.location.contains(name.entry) else {
            throw SettingsRefusal("\(name.entry) is changed with `busbar backup enable` and `busbar backup disable`")
        }
        if SettingKey.isOffsite(name.entry), value != nil, SharedOffsite.url(in: former) == nil {
            throw SettingsRefusal("the offsite backup is off; `busbar backup enable` takes this setting too")
        }
        if own.cluster == nil, value != nil, ["peers", "cells", "relay"].contains(where: name.entry.isWithin) {
            throw SettingsRefusal("\(name.text) is about other cells, and this node has no section `peers`")
        }
        if value == nil, try name.value(in: former) == nil { try requireKnown(name) }
        var next: CellState = former
        next.change([try name.setting(to: value, in: former)], by: author, at: time)
        let before: Findings = try examine(former)
        let after: Findings = try examine(next)
        let added: [String] = after.problems.filter { !before.problems.contains($0) }
        guard added.isEmpty else { throw SettingsRefusal(added.prefix(20).joined(separator: "; ")) }
        // A node starts without the grant, but no member would be fit to lead.
        let lacksGrant: (String) -> Bool = { $0.contains(GatewayReader.lacksGrant) }
        if after.warnings.contains(where: lacksGrant), !before.warnings.contains(where: lacksGrant) {
            throw SettingsRefusal(
                "the certificate of \(own.node) lacks the name of a gateway; first run `busbar cell gateway \(own.cell)` in the issuing cell"
            )
        }
        let warnings: [String] = after.warnings.filter { !before.warnings.contains($0) }
        return SettingsDraft(state: next, names: [name.entry], warnings: warnings)
    }

    /// A mistyped name must not pass for a setting that has its default.
    private func requireKnown(_ name: SettingName) throws {
        let probe: Setting = try name.setting(to: "0", in: CellState())
        var node: NodeConfiguration = own
        let problems: [String] = try SharedSettings.apply([probe.key: probe.value ?? ""], to: &node)
        if let unknown = problems.first(where: { $0.contains("is not a known key") }) { throw SettingsRefusal(unknown) }
    }

    private func examine(_ state: CellState) throws -> Findings {
        let inFile: [Setting] = SettingKey.settings(in: SharedSettings.entries(of: tree, former: [:]) { _ in true })
        var base: JSONObject = SharedSettings.json(tree, replacing: [:]).object ?? [:]
        base["offsite"] = nil
        let edits: [Setting] = inFile.edits(to: state.settings).filter { !SettingKey.isOffsite($0.name) }
        let reading = ConfigurationFile.read(
            try SharedSettings.document(base, with: edits),
            file: file,
            environment: environment
        )
        // The cell's copy of these sections has no keys and files. They are looked up below.
        let remarks: [FileRemark] = reading.problems.filter { remark in
            SettingDeclaration.of(remark.path)?.localKeys.keys.contains { remark.path.hasSuffix("]." + $0) } != true
        }
        var found: Findings = Findings(problems: remarks.map(\.description), warnings: reading.configuration.warnings)
        var node: NodeConfiguration = own
        let unreadable: [String] = try SharedSettings.apply(state.entries, to: &node)
        found.problems += unreadable.filter { !found.problems.contains($0) }
        found.problems += secrets.complete(&node).map { "\(own.node) could not serve with it: \($0)" }
        if let group = own.group, group.cells.count > 1, node.gateway == nil {
            found.problems.append(GroupSettings.gatewaysNeeded)
        }
        if let problem = offsite(in: state).problem { found.problems.append(problem) }
        return found
    }

    private func draft(_ request: OffsiteRequest, on former: CellState, by author: String, at time: Timestamp) throws
        -> SettingsDraft
    {
        let url: BucketURL
        do { url = try BucketURL(request.url) } catch { throw SettingsRefusal(error.description) }
        guard !own.suspendsOffsite else { throw SettingsRefusal("\(file) has offsite.suspended: remove that first") }
        var settings: [Setting] = SharedOffsite.location(url: url, endpoint: request.endpoint, region: request.region)
        if case .directory = url {
            guard request.endpoint == nil, request.region == nil, request.key == nil else {
                throw SettingsRefusal("an endpoint, a region and credentials are only for an s3:// URL")
            }
        } else if request.endpoint == nil, request.region == nil {
            settings =
                [settings[0]] + settings.dropFirst().map { Setting(name: $0.name, value: former.value(of: $0.name)) }
        }
        let values: [(String, JSONValue?)] = [
            ("offsite.retentionDays", request.retentionDays.map { .string(String($0)) }),
            ("offsite.intervalSeconds", request.intervalSeconds.map { .string(String($0)) }),
            ("offsite.standby", request.standby.map { .array($0.map(JSONValue.string)) }),
        ]
        for case (let name, let value?) in values {
            settings.append(Setting(name: name, value: value.text))
        }
        var next: CellState = former
        next.change(settings, by: author, at: time)
        next.setBucketAccess(try access(request.key, for: next, after: former), by: author, at: time)
        let found: SharedOffsite = offsite(in: next)
        if let problem = found.problem { throw SettingsRefusal("\(own.node) cannot use the bucket: \(problem)") }
        return SettingsDraft(state: next, names: settings.map(\.name), warnings: found.warnings)
    }

    /// The sealed credentials for a new location. The former ones stay for the same endpoint, and are never sent to another.
    private func access(_ key: SealedBucketKey?, for next: CellState, after former: CellState) throws -> String? {
        // Without this node's file and credentials, the endpoint is the shared one.
        var bare: NodeConfiguration = sealing(as: next)
        bare.offsite = nil
        guard let bucket = SharedOffsite(next, own: bare).settings?.bucket, case .s3 = bucket.url else { return nil }
        var kept: String?
        var known: SealedBucketKey?
        if let sealed = former.ledger.bucketAccess, let old = SharedOffsite(former, own: bare).settings?.bucket,
            old.endpoint == bucket.endpoint, old.credentials != nil
        {
            kept = sealed
            known = try SealedBucketKey(opening: sealed, for: bucket, with: bare.endpoints.sealing)
        }
        guard let key else { return kept }
        let whole: SealedBucketKey = SealedBucketKey(id: key.id, secret: key.secret, roots: key.roots ?? known?.roots)
        guard whole != known else { return kept }
        if whole.roots != nil, bucket.endpoint?.hasPrefix("http://") == true {
            throw SettingsRefusal("CAs are only for an endpoint with https://")
        }
        return try whole.sealed(for: bucket, with: bare.endpoints.sealing)
    }
}
