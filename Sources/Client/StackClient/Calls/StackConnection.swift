import ClientCredentials
import ClientSettings
import EventModel
import Foundation
import SansIO
import StackCalls
import StackResources
import TextFiles
import Transport

/// The user's account at an endpoint, as the options, variables and profiles of AWS's tools select it.
package final class StackConnection {
    package let endpoint: String
    package let region: String
    package let clock: any BlockingClock
    package let caller: WireCaller

    private let credentialFiles: [String]
    private var identity: Identity?

    private struct Identity {
        let account: String
        let arn: String
    }

    /// Makes no call. Only `toAWS` leads to the hosts of AWS: without it, a missing endpoint is an error.
    /// A throttled call is repeated for as long as `patience`, and a read without a response if `resendsReads` says so.
    package init(
        _ choice: AWSSettings.Choice,
        environment: [String: String],
        toAWS: Bool,
        patience: Duration,
        resendsReads: Bool = false,
        warn: @escaping @Sendable (String) -> Void
    ) throws {
        var files: [String] = []
        let settings: AWSSettings = try Self.settings(choice, environment: environment, toAWS: toAWS) {
            files.append($0)
        }
        credentialFiles = files
        endpoint = settings.endpoint
        region = settings.region
        var limits: HTTPSClientSettings = HTTPSClientSettings()
        limits.proxy = settings.proxy.forConfiguredServers
        limits.maximumResponseBytes = 64 << 20
        // A zip of 50 MiB, in Base64.
        limits.maximumPendingBytes = 256 << 20
        let tls: TLSContext
        do { tls = try .forClient(of: [settings.endpoint, settings.stsEndpoint], authority: settings.authority) } catch
        {
            throw StackFailure("the CAs cannot be loaded: \(error). Name a PEM file with --ca.")
        }
        let client: BlockingClient = BlockingClient(tls: tls, settings: limits)
        let credentials: RenewingCredentials = RenewingCredentials(settings, now: { .system }, warn: warn) {
            try client.send($0, timeout: .seconds(15))
        }
        let hosts: ServiceHosts = toAWS ? .aws : .endpoint(settings.endpoint)
        let transport: SignedTransport = SignedTransport(
            client: client,
            credentials: credentials,
            hosts: hosts,
            region: region
        )
        clock = SystemBlockingClock()
        caller = WireCaller(transport: transport, clock: clock, patience: patience, resendsReads: resendsReads)
    }

    /// The first call asks whose the credentials are.
    package func site(code: LocalCode = LocalCode(folder: ".")) throws(StackFailure) -> ResourceSite {
        code.withhold(credentialFiles)
        let identity: Identity = try identify()
        return ResourceSite(
            caller: caller,
            clock: clock,
            code: code,
            partition: ARN.partition(of: region),
            region: region,
            account: identity.account
        )
    }

    /// `noteFile` gets each path that credentials may come from.
    static func settings(
        _ choice: AWSSettings.Choice,
        environment: [String: String],
        toAWS: Bool,
        noteFile: (String) -> Void = { _ in }
    ) throws -> AWSSettings {
        guard !toAWS || choice.endpoint == nil else { throw StackFailure("Use either --aws or --endpoint.") }
        var choice: AWSSettings.Choice = choice
        choice.allowsAWSLogins = toAWS
        // The hosts of AWS depend on the region, which is not known yet.
        if toAWS { choice.endpoint = "" }
        var settings: AWSSettings = try AWSSettings(choice, environment: environment, service: "EVENTBRIDGE") {
            (path: String) throws -> String? in
            guard FileManager.default.fileExists(atPath: path) else { return nil }
            noteFile(path)
            do { return try TextFile.read(path, limit: .document) } catch {
                throw StackFailure("\(path) cannot be read: \(error)")
            }
        }
        for path in paths(in: settings.source) { noteFile(path) }
        let hosts: ServiceHosts = toAWS ? .aws : .endpoint(settings.endpoint)
        guard hosts.serves(settings.region) else {
            throw StackFailure(
                "The region \(settings.region) is not supported: name one such as us-east-1 with --region."
            )
        }
        if toAWS {
            settings.endpoint = hosts.url(of: .events, in: settings.region)
            settings.stsEndpoint = hosts.url(of: .sts, in: settings.region)
        }
        guard HTTPClientRequest(method: "POST", url: "\(settings.endpoint)/") != nil else {
            throw StackFailure(AWSSettings.wrongEndpoint)
        }
        settings.proxy = try ProxySettings(environment: environment)
        return settings
    }

    /// Any word of a `credential_process` may name the file with the key.
    private static func paths(in source: CredentialSource) -> [String] {
        switch source {
        case .key, .awsCommand: []
        case .process(let words): words
        case .role(_, let inner): paths(in: inner)
        case .webIdentity(_, let tokenFile): [tokenFile]
        }
    }

    private func identify() throws(StackFailure) -> Identity {
        if let identity { return identity }
        let advice: String =
            "Check the URL of the API listener (--endpoint), its CA (--ca) and the credentials (--profile)."
        let output: JSONObject
        do { output = try caller.call(.sts, "GetCallerIdentity", [:]) } catch {
            throw StackFailure("The account cannot be identified: \(error)", details: [advice])
        }
        guard let account = output["Account"]?.string, let arn = output["Arn"]?.string else {
            throw StackFailure("The response to GetCallerIdentity names no account.", details: [advice])
        }
        let found: Identity = Identity(account: account, arn: arn)
        identity = found
        return found
    }
}
