import ArgumentParser
import Foundation
import InspectionAPI
import NodeSettings

/// Lets a command ask with a tenant's access key instead of at the admin address.
struct TenantOptions: ParsableArguments {
    @Option(help: "The URL of a node's API listener, to ask about your own account with an access key.")
    var endpoint: String?
    @Option(help: "The profile with the access key.")
    var profile: String?
    @Option(help: "The region, with --profile or --endpoint.")
    var region: String?

    var isGiven: Bool { endpoint != nil || profile != nil }

    /// Nil if the command asks at the admin address.
    func calls(beside node: AdminOptions) throws -> SignedCalls? {
        guard isGiven else {
            guard region == nil else { throw ValidationError("--region needs --profile or --endpoint.") }
            return nil
        }
        guard node.admin == nil, node.config == nil else {
            throw ValidationError("Use either --profile and --endpoint, or --admin and --config.")
        }
        let choice = AWSSettings.Choice(
            profile: profile,
            region: region,
            endpoint: endpoint,
            authority: node.credentials.ca
        )
        return try SignedCalls(inspecting: choice)
    }
}

extension SignedCalls {
    /// Calls the service that shows a tenant its own account.
    init(inspecting choice: AWSSettings.Choice) throws {
        let settings = try AWSSettings(choice, environment: ProcessInfo.processInfo.environment, service: "EVENTBRIDGE")
        self.init(settings, service: InspectionService.name, targetPrefix: InspectionService.targetPrefix)
    }
}
