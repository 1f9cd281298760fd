import ClientCredentials
import ClientSettings
import Foundation
import SansIO
import Testing

@testable import StackClient

/// Logins that the `aws` command resolves. A script stands for that command, and nothing is sent.
@Suite struct AWSLoginTests {
    private static let config = """
        [profile sso]
        sso_session = company
        sso_role_name = Reader
        [profile mfa]
        role_arn = arn:aws:iam::111122223333:role/r
        source_profile = key
        mfa_serial = arn:aws:iam::111122223333:mfa/m
        [profile chained]
        role_arn = arn:aws:iam::111122223333:role/r
        source_profile = sso
        [profile task]
        role_arn = arn:aws:iam::111122223333:role/r
        credential_source = EcsContainer
        [profile console]
        login_session = arn:aws:iam::111122223333:user/u
        [profile key]
        aws_access_key_id = a
        aws_secret_access_key = own
        """
    /// Its secret shows how it was called.
    private static let script = """
        printf '{"Version": 1, "AccessKeyId": "a", "SecretAccessKey": "%s", "SessionToken": "t",
          "Expiration": "2199-01-01T00:00:00+00:00"}' "$AWS_IGNORE_CONFIGURED_ENDPOINT_URLS $*"
        """

    private func secret(
        of profile: String?,
        _ variables: [String: String] = [:],
        toAWS: Bool = true,
        script: String = script
    )
        -> String
    {
        outcome {
            let folder = try ProjectFolder([".aws/config": Self.config, "bin/aws": "#!/bin/sh\n\(script)\n"])
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: folder["bin/aws"])
            let own = ["HOME": folder.path, "PATH": "\(folder["none"]):\(folder["bin"])"]
            let settings = try StackConnection.settings(
                AWSSettings.Choice(profile: profile, region: "eu-west-1", endpoint: toAWS ? nil : "http://127.0.0.1:1"),
                environment: own.merging(variables) { $1 },
                toAWS: toAWS
            )
            let credentials = RenewingCredentials(settings, now: { .zero }, warn: { _ in }) { _ in
                throw CancellationError()
            }
            credentials.renewIfDue()
            return try credentials.current.get().secret
        }
    }

    @Test func theAWSCommandResolvesTheLoginsThatNeedAWS() {
        let call = "accepted: true configure export-credentials --format process"
        for profile in ["sso", "mfa", "chained", "task", "console"] {
            #expect(secret(of: profile) == "\(call) --profile=\(profile)")
        }
        #expect(secret(of: nil, ["AWS_PROFILE": "sso"]) == "\(call) --profile=sso")
        #expect(secret(of: nil, ["AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.1:1"]) == call)
        #expect(secret(of: "key") == "accepted: own")
    }

    @Test func failuresSayWhatIsMissing() {
        #expect(secret(of: "sso", toAWS: false) == "The profile (sso) has sso_role_name, which is not supported")
        #expect(secret(of: "mfa", ["PATH": ""]).contains("has mfa_serial, which needs the aws command in PATH"))
        #expect(secret(of: "sso", script: "exit 253") == "aws configure export-credentials exited with status 253")
        #expect(secret(of: nil).hasPrefix("Unable to locate credentials: set"))
    }
}
