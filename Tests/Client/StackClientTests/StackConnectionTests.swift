import ClientSettings
import StackCalls
import Testing

@testable import StackClient

/// Where calls would go. No test here makes one.
@Suite struct StackConnectionTests {
    private func settings(_ variables: [String: String], endpoint: String? = nil, toAWS: Bool) throws -> AWSSettings {
        let own = [
            "HOME": try ProjectFolder().path, "AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b",
            "AWS_REGION": "eu-west-1",
        ]
        let environment = own.merging(variables) { $1 }
        return try StackConnection.settings(
            AWSSettings.Choice(endpoint: endpoint),
            environment: environment,
            toAWS: toAWS
        )
    }

    @Test func onlyAnExplicitChoiceLeadsToAWS() throws {
        let local = ["AWS_ENDPOINT_URL": "http://127.0.0.1:1", "AWS_ENDPOINT_URL_STS": "http://127.0.0.1:2"]
        #expect(try settings(local, toAWS: false).endpoint == "http://127.0.0.1:1")
        #expect(try settings(local, toAWS: true).stsEndpoint == "https://sts.eu-west-1.amazonaws.com")
        let refusals: [(String, String)] = [
            (outcome { try settings([:], toAWS: false) }, "no node is known"),
            (outcome { try settings([:], endpoint: "", toAWS: false) }, "no address of a node"),
            (outcome { try settings([:], endpoint: "http://127.0.0.1:1", toAWS: true) }, "either --aws or --endpoint"),
            (outcome { try settings(["AWS_REGION": "example.com/"], toAWS: true) }, "is not supported"),
            (outcome { try settings(["AWS_REGION": "us-iso-east-1"], toAWS: true) }, "is not supported"),
        ]
        for (found, words) in refusals { #expect(found.contains(words)) }
    }

    @Test func iamOfAWSHasOneRegionInEachPartition() {
        let cases: [(ServiceHosts, StackService, String, String)] = [
            (.aws, .events, "eu-west-1", "https://events.eu-west-1.amazonaws.com eu-west-1"),
            (.aws, .iam, "eu-west-1", "https://iam.amazonaws.com us-east-1"),
            (.aws, .iam, "us-gov-east-1", "https://iam.us-gov.amazonaws.com us-gov-west-1"),
            (.aws, .iam, "cn-northwest-1", "https://iam.cn-north-1.amazonaws.com.cn cn-north-1"),
            (.aws, .sts, "cn-northwest-1", "https://sts.cn-northwest-1.amazonaws.com.cn cn-northwest-1"),
            (.endpoint("http://node"), .iam, "eu-west-1", "http://node eu-west-1"),
        ]
        for (hosts, service, region, expected) in cases {
            #expect("\(hosts.url(of: service, in: region)) \(hosts.signingRegion(of: service, in: region))" == expected)
        }
    }

    @Test func aFailureCannotForgeLines() {
        #expect(StackFailure("a\u{1B}[2J", details: ["b\nc"]).description == "a\\u001b[2J\n  b\\nc")
    }
}
