import Foundation
import SansIO
import TestSupport
import Testing

@testable import ClientSettings
@testable import NodeSettings

/// Where `busbar function run` finds its access key, region and endpoint.
@Suite struct AWSSettingsTests {
    private let files = [
        "/h/.aws/config": """
        # a comment
        [default]
        region = eu-west-1
        [profile a]
        region=us-east-1
        endpoint_url = http://127.0.0.1:8080/
        services = x
        s3 =
          endpoint_url = http://other
        """,
        "/h/.aws/credentials": """
        [a]
        aws_access_key_id = AKIAFILE
        aws_secret_access_key = a=b
        """,
    ]

    private func settings(_ choice: AWSSettings.Choice, _ environment: [String: String]) throws -> AWSSettings {
        try AWSSettings(choice, environment: environment.merging(["HOME": "/h"]) { $1 }) { files[$0] }
    }

    @Test func aProfileHasEverything() throws {
        let found = try settings(.init(), ["AWS_PROFILE": "a"])
        #expect(found.source == .key(ClientKey(id: "AKIAFILE", secret: "a=b")))
        #expect(found.region == "us-east-1")
        #expect(found.endpoint == "http://127.0.0.1:8080")
        #expect(found.stsEndpoint == found.endpoint)
    }

    @Test func variablesGoBeforeFilesAndOptionsBeforeVariables() throws {
        let variables = [
            "AWS_ACCESS_KEY_ID": "AKIAVARIABLE", "AWS_SECRET_ACCESS_KEY": "s", "AWS_SESSION_TOKEN": "t",
            "AWS_REGION": "r", "AWS_ENDPOINT_URL": "http://v", "AWS_CA_BUNDLE": "v.pem",
        ]
        let plain = try settings(.init(), variables)
        #expect(plain.source == .key(ClientKey(id: "AKIAVARIABLE", secret: "s", sessionToken: "t")))
        #expect(plain.region == "r")
        #expect(plain.endpoint == "http://v")
        #expect(plain.authority == "v.pem")
        let choice = AWSSettings.Choice(profile: "a", region: "o", endpoint: "http://o", authority: "o.pem")
        let chosen = try settings(choice, variables)
        #expect(chosen.source == .key(ClientKey(id: "AKIAFILE", secret: "a=b")))
        #expect(chosen.region == "o")
        #expect(chosen.endpoint == "http://o")
        #expect(chosen.authority == "o.pem")
    }

    @Test(
        arguments: [
            ([:], "Unable to locate credentials"), (["AWS_PROFILE": "b"], "The config profile (b) could not be found"),
            (["AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s"], "name its API listener with --endpoint"),
        ] as [([String: String], String)]
    )
    func whatIsMissingIsNamed(variables: [String: String], text: String) {
        let failure = #expect(throws: AWSSettings.Missing.self) { try settings(.init(), variables) }
        #expect(failure?.description.contains(text) == true)
    }

    @Test func aFileInUTF16IsNamed() throws {
        let folder = try TemporaryFolders.make("busbar-credentials").path
        let file = "\(folder)/credentials"
        try Data([0x5B, 0xFC]).write(to: URL(fileURLWithPath: file))
        let variables = [
            "AWS_PROFILE": "a", "AWS_CONFIG_FILE": "\(folder)/none", "AWS_SHARED_CREDENTIALS_FILE": file,
        ]
        let failure = #expect(throws: AWSSettings.Missing.self) { try AWSSettings(.init(), environment: variables) }
        let cause = "it is not text in UTF-8, or in UTF-16 with a byte-order mark: save it as UTF-8"
        #expect(failure?.description == "\(file) cannot be read: \(cause)")
    }

    @Test(arguments: [
        ("key = SECRET", "line 1 comes before"), ("[a]\nSECRET", "line 2 is neither"),
        ("[a]\n\n[b", "line 3 is neither"),
        ("[a]\n[a]", "line 2 repeats a section"), ("[a]\nk = SECRET\nK: 2", "line 3 repeats a key"),
        ("[a]\naws_access_key_id = SECRET", "Partial credentials"), ("[a]\nrole_arn = r", "has role_arn"),
    ])
    func aMistakeInAFileIsNamedWithoutItsContent(text: String, complaint: String) {
        let failure = #expect(throws: AWSSettings.Missing.self) {
            try AWSSettings(.init(profile: "a"), environment: ["HOME": "/h"]) {
                $0 == "/h/.aws/credentials" ? text : nil
            }
        }
        #expect(failure?.description.contains(complaint) == true && failure?.description.contains("SECRET") == false)
    }

    @Test func whateverFollowsASectionHeaderLeavesTheEarlierSectionAlone() {
        var random = SeededGenerator(seed: 1)
        let pieces = ["[", "]", "\n", "\n", " ", "#", ";", "=", ":", "k", "dev", "profile ", "\"", "\\", "é", "\nk=2"]
        var parsed = 0
        for _ in 0..<3_000 {
            let rest = (0..<8).compactMap { _ in pieces.randomElement(using: &random) }.joined()
            guard let file = try? ProfileFile("[dev]\nk=1\n[prod]\(rest)") else { continue }
            parsed += 1
            #expect(file.section("dev") == ["k": "1"] && file.profile("other") == nil, "\(rest)")
        }
        #expect(parsed > 500)
    }

    @Test func aNodeReadsAnAppendedProfileButNoBrokenHeader() throws {
        let file = try ProfileFile("stray\n[a]\nk = 1\nrenewed\n[a]\nk = 2\n", isLenient: true)
        #expect(file.section("a") == ["k": "2"])
        #expect(throws: TextFile.Failure.self) { try ProfileFile("[a]\nk = 1\n[b\nk = 2\n", isLenient: true) }
    }
}
