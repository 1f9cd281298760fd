import HTTPTargets
import MemoryPorts
import Router
import SansIO
import Testing

@testable import RouterTestSupport

@Suite struct RemovedHeaderTests {
    @Test(arguments: [false, true]) func strictCompatibilityRemovesTheHeadersThatAWSRemoves(isStrict: Bool) throws {
        var settings = RouterSettings()
        settings.strictCompatibility = isStrict
        let endpoint = EndpointScene(settings: settings) { _ in .response(HTTPResponse(status: 200)) }
        let shared = #""InvocationHttpParameters":{"HeaderParameters":[{"Key":"Accept-Charset","Value":"utf-8"}]}"#
        endpoint.connect(#"{"BasicAuthParameters":{"Username":"ann","Password":"word"},\#(shared)}"#)
        endpoint.putRule(#"{"HttpParameters":{"HeaderParameters":{"Warning":"199","Referer":"r","Accept":"a"}}}"#)
        endpoint.scene.put("shop")
        let names = Set(try #require(endpoint.requests.first).headers.map(\.name))
        let removed: Set = ["warning", "accept-charset", "referer"]
        #expect(names.intersection(removed) == (isStrict ? [] : removed) && names.contains("accept"))
    }

    @Test func theMethodOfOAuthMayBeInLowerCase() {
        let endpoint = EndpointScene { _ in
            .response(HTTPResponse(status: 200, body: Array(#"{"access_token":"t"}"#.utf8)))
        }
        let client = #""ClientParameters":{"ClientID":"i","ClientSecret":"s"}"#
        endpoint.connect(
            #"{"OAuthParameters":{\#(client),"AuthorizationEndpoint":"https://id.example.com/t","HttpMethod":"put"}}"#,
            .oauth
        )
        endpoint.putRule()
        endpoint.scene.put("shop")
        #expect(endpoint.requests.map(\.method) == ["PUT", "POST"])
    }
}
