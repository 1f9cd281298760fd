import Foundation

/// A login that only the `aws` command can resolve, such as SSO, MFA or the role of a container.
struct AWSCommandLogin: Error {
    /// Such as "The profile (work) has mfa_serial".
    let cause: String

    /// The source that asks the `aws` command in the folders of `searchPath`. Without a profile, that command chooses.
    func source(profile: String?, searchPath: String?) throws -> CredentialSource {
        let programs: [String] = (searchPath ?? "").split(separator: ":").map { "\($0)/aws" }
        guard let program = programs.first(where: FileManager.default.isExecutableFile) else {
            let advice: String = "Install version 2.9 or later, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            throw AWSSettings.Missing(description: "\(cause), which needs the aws command in PATH. \(advice)")
        }
        return .awsCommand(program: program, profile: profile)
    }
}
