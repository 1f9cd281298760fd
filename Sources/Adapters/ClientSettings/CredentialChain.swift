/// Finds the source of credentials in the variables and files of AWS's tools (spec: sts §4).
struct CredentialChain {
    private typealias Missing = AWSSettings.Missing

    let config: ProfileFile
    let credentials: ProfileFile
    let variable: (String) -> String?

    private static let keyID: String = "aws_access_key_id"
    private static let containerVariables: [String] = [
        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    ]
    private static let nothing: Missing = Missing(
        description:
            "Unable to locate credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a --profile"
    )

    /// The source for a profile. One that is named on the command line goes before the variables, as with the `aws` command.
    func source(profile: String, isOnCommandLine: Bool, allowsAWSLogins: Bool) throws -> CredentialSource {
        do {
            return try source(profile: profile, isOnCommandLine: isOnCommandLine)
        } catch let login as AWSCommandLogin {
            guard allowsAWSLogins else { throw Missing(description: "\(login.cause), which is not supported") }
            let isNamed: Bool = isOnCommandLine || profile != "default"
            return try login.source(profile: isNamed ? profile : nil, searchPath: variable("PATH"))
        }
    }

    private func source(profile: String, isOnCommandLine: Bool) throws -> CredentialSource {
        if !isOnCommandLine, variable("AWS_ACCESS_KEY_ID") != nil { return try environmentKey() }
        // Unlike in botocore, the profile goes first: Amazon EKS sets the variables below for a role at AWS.
        if let source = try source(of: profile, visited: []) { return source }
        guard !isOnCommandLine, let file = variable("AWS_WEB_IDENTITY_TOKEN_FILE") else {
            guard let name = Self.containerVariables.first(where: { variable($0) != nil }) else { throw Self.nothing }
            throw AWSCommandLogin(cause: "Unable to locate credentials other than those of \(name)")
        }
        guard let arn = variable("AWS_ROLE_ARN") else {
            throw Missing(description: "AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not")
        }
        return .webIdentity(.init(arn: arn, sessionName: variable("AWS_ROLE_SESSION_NAME")), tokenFile: file)
    }

    private func environmentKey() throws -> CredentialSource {
        guard let id = variable("AWS_ACCESS_KEY_ID"), let secret = variable("AWS_SECRET_ACCESS_KEY") else {
            throw Self.nothing
        }
        let token = variable("AWS_SECURITY_TOKEN") ?? variable("AWS_SESSION_TOKEN")
        return .key(ClientKey(id: id, secret: secret, sessionToken: token))
    }

    private func source(of profile: String, visited: [String]) throws -> CredentialSource? {
        let (secrets, settings) = (credentials.section(profile) ?? [:], config.profile(profile) ?? [:])
        let values = settings.merging(secrets) { $1 }
        // The key of a source profile goes before its role, so that a profile can be its own source.
        if let arn = values["role_arn"], visited.isEmpty || values[Self.keyID] == nil {
            return try role(arn, values, of: profile, visited: visited)
        }
        guard values["sso_role_name"] == nil else { throw Self.unsupported("sso_role_name", profile) }
        if secrets[Self.keyID] == nil, let command = values["credential_process"] {
            let words = ProfileFile.words(command)
            guard words.first?.isEmpty == false else {
                throw Self.fault(profile, "has a credential_process that is no command")
            }
            return .process(words)
        }
        guard let section = [secrets, settings].first(where: { $0[Self.keyID] != nil }) else {
            guard values["login_session"] == nil else { throw Self.unsupported("login_session", profile) }
            return nil
        }
        guard let key = ProfileFile.AccessKey(section) else {
            let advice =
                "it needs \(Self.keyID) and aws_secret_access_key in the same file, with no indented line after them"
            throw Missing(description: "Partial credentials found in the profile (\(profile)): \(advice)")
        }
        return .key(ClientKey(id: key.id, secret: key.secret, sessionToken: key.sessionToken))
    }

    private func role(_ arn: String, _ values: ProfileFile.Values, of profile: String, visited: [String]) throws
        -> CredentialSource
    {
        guard !visited.contains(profile) else { throw Self.fault(profile, "is in a loop of source_profile") }
        guard values["mfa_serial"] == nil else { throw Self.unsupported("mfa_serial", profile) }
        var role = CredentialSource.Role(arn: arn, sessionName: values["role_session_name"])
        if let text = values["duration_seconds"] {
            guard let seconds = Int(text) else { throw Self.fault(profile, "needs a number as duration_seconds") }
            role.seconds = seconds
        }
        if let file = values["web_identity_token_file"] { return .webIdentity(role, tokenFile: file) }
        role.externalID = values["external_id"]
        switch (values["source_profile"], values["credential_source"]) {
        case (let name?, nil):
            guard let source = try source(of: name, visited: visited + [profile]) else {
                throw Self.fault(profile, "has the source_profile \(name), which has no credentials")
            }
            return .role(role, source: source)
        case (nil, let name?) where name.lowercased() == "environment": return .role(role, source: try environmentKey())
        case (nil, _?): throw Self.unsupported("a credential_source other than Environment", profile)
        default:
            let sources = "source_profile, credential_source and web_identity_token_file"
            throw Self.fault(profile, "has role_arn, and needs exactly one of \(sources)")
        }
    }

    private static func unsupported(_ setting: String, _ profile: String) -> AWSCommandLogin {
        AWSCommandLogin(cause: "The profile (\(profile)) has \(setting)")
    }

    private static func fault(_ profile: String, _ text: String) -> Missing {
        Missing(description: "The profile (\(profile)) \(text)")
    }
}
