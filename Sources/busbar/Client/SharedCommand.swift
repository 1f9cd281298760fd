import ArgumentParser
import NodeSettings

/// A command that operators run at the admin address, and tenants with an access key.
protocol SharedCommand: ScopedCommand where Selection == AdminOptions {
    /// Whether `--region` applies at the admin address too.
    static var operatorsChooseRegion: Bool { get }
    var tenant: TenantOptions { get }
    var json: Bool { get }
    /// The only caller for whom the command's other arguments make sense; nil for both.
    var impliedCaller: Caller? { get }
}

extension SharedCommand {
    static var operatorsChooseRegion: Bool { false }
    var impliedCaller: Caller? { nil }
    var needsNode: Bool { caller() == .operator }

    /// The command line decides first, and then the surroundings.
    func caller(in surroundings: Caller.Surroundings = Caller.Surroundings()) -> Caller {
        if tenant.isGiven { return .tenant }
        if node.isGiven { return .operator }
        if let impliedCaller { return impliedCaller }
        return tenant.region == nil || Self.operatorsChooseRegion ? surroundings.caller : .tenant
    }

    func prepare() throws {
        guard !tenant.isGiven || !node.isGiven else {
            throw ValidationError(
                "Use either --profile and --endpoint, or --admin and --config with an admin token or certificate."
            )
        }
        guard needsNode else { return }
        guard tenant.region == nil || Self.operatorsChooseRegion else {
            throw ValidationError("--region needs --profile or --endpoint.")
        }
        NextCommands.update { $0.use(node) }
        if !json { Caller.announceOperator() }
    }

    /// Nil if the command asks at the admin address. `region` is that of an ARN on the command line.
    func tenantCalls(_ service: SignedCalls.Service = .inspection, region: String? = nil) throws -> SignedCalls? {
        guard !needsNode else { return nil }
        let settings: AWSSettings = try tenant.settings(authority: node.credentials.ca, region: region)
        let calls: SignedCalls = SignedCalls(settings, service)
        if !json { Caller.announce(calls) }
        return calls
    }

    /// If a tenant's resource does not exist, the error says what may have been meant.
    func naming<Value>(_ name: String, as kinds: [ResourceSearch.Kind], _ calls: () throws -> Value) throws -> Value {
        try tenant.naming(name, as: kinds, authority: node.credentials.ca, calls)
    }
}
