import SansIO
import Testing

@Suite("MediaTypeTests")
struct MediaTypeTests {
    @Test(arguments: [
        "application/json", "Application/JSON ; charset=utf-8", "text/json", "application/vnd.api+json;v=1",
    ])
    func isJSON(_ text: String) { #expect(MediaType(text).isJSON) }

    @Test(arguments: [
        "application/x-ndjson", "application/json-seq", "application/jsonl", "text/plain; was=application/json", "json",
        "",
    ])
    func isNotJSON(_ text: String) { #expect(!MediaType(text).isJSON) }

    @Test func comparesTheWholeName() {
        #expect(MediaType("Application/X-WWW-Form-Urlencoded\t;charset=UTF-8").isForm)
        #expect(!MediaType("application/x-www-form-urlencoded2").isForm)
        #expect(!MediaType(nil).isForm)
        #expect(MediaType("application/cloudevents+avro").isFormat(of: "application/cloudevents"))
        #expect(!MediaType("application/cloudevents-batch+json").isFormat(of: "application/cloudevents"))
    }
}
