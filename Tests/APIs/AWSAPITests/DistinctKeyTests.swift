import EventModel
import HTTPTargets
import SansIO
import Testing
import Webhooks

@testable import EventsAPI

/// Ids that are not valid Unicode stay different.
@Suite struct DistinctKeyTests {
    private let scene: APIScene = APIScene()

    @Test func cloudEventIDsInLatin1() throws {
        var request: HTTPRequest = scene.plain("", "{}")
        request.target = "/cloudevents/default"
        request.headers = [
            HTTPField("ce-specversion", "1.0"), HTTPField("ce-id", "M%FCller"), HTTPField("ce-source", "s"),
            HTTPField("ce-type", "t"),
        ]
        #expect(try CloudEventCall(request).events.first?["id"] == "Müller")
    }

    @Test(arguments: [SourceDefinition.Kind.stripe, .aws])
    func deliveryIDsWithUnpairedSurrogates(kind: SourceDefinition.Kind) throws {
        let settings: JSONObject = kind == .aws ? ["Sources": .array(["aws.s3"])] : [:]
        let definition: SourceDefinition = try SourceDefinition(kind, name: "n", settings: settings)
        let path: SourcePath = SourcePath(account: scene.accounts[0], region: scene.region, name: "n")
        func id(_ text: String) throws -> String? {
            let body: String = #"{"id":"\#(text)","source":"aws.s3","detail-type":"t","detail":{}}"#
            return try definition.events(of: scene.plain("", body), at: path).first?.deliveryID
        }
        #expect(try id(#"M\udcfcller"#) != id(#"M\udcf6ller"#))
        #expect(try id(#"M\u00fcller"#) == "Müller")
    }
}
