import ArgumentParser
import EventModel
import StackClient
import StackResources

/// The options of every command that only tenants run.
struct ClientOptions: ParsableArguments {
    @OptionGroup var tenant: TenantOptions
    @Option(help: "For an https URL: the PEM file of the CA to trust; by default AWS_CA_BUNDLE, or the system's CAs.")
    var ca: String?
    @Flag(help: "Print JSON.")
    var json: Bool = false

    /// Calls one of the node's JSON services.
    func calls(_ service: SignedCalls.Service = .inspection) throws -> SignedCalls {
        let calls: SignedCalls = SignedCalls(try tenant.settings(authority: ca), service)
        if !json { Caller.announce(calls) }
        return calls
    }

    /// The caller's account in a region, by default in its own.
    func site(region: String? = nil, code: LocalCode = LocalCode(folder: "."), patience: Duration = .seconds(20)) throws
        -> ResourceSite
    {
        try site(at: connect(region: region, patience: patience), code: code)
    }

    func connect(region: String?, patience: Duration = .seconds(20)) throws -> StackConnection {
        try tenant.connect(authority: ca, region: region, patience: patience)
    }

    func site(at connection: StackConnection, code: LocalCode = LocalCode(folder: ".")) throws -> ResourceSite {
        let site: ResourceSite = try connection.site(code: code)
        if !json { Caller.announce(account: site.account, region: site.region) }
        return site
    }

    func show(_ object: JSONObject, as lines: [String]) { CommandOutput.show(object, as: lines, isJSON: json) }
}

/// The option of a command that prints nothing but JSON, so that a script can give `--json` to every command.
struct OnlyJSONOption: ParsableArguments {
    @Flag(help: "Print JSON, which this command always does.")
    var json: Bool = false
}
