import Testing

@testable import EventPattern

@Suite struct DeepPathTests {
    /// With work that is quadratic in the depth, this takes minutes.
    @Test func rulesWithThousandsOfDotsComeAndGo() throws {
        let dots = String(repeating: ".", count: 4_000)
        var matcher = RuleMatcher()
        for number: UInt32 in 0..<20 {
            matcher.add(number, try Pattern.parse(#"{"\#(number)\#(dots)":{"a":[1],"b":[2]}}"#))
        }
        for number: UInt32 in 0..<20 { matcher.remove(number) }
        #expect(matcher.count == 0)
        #expect(matcher.storage.root.map { PathNode.at($0).pointee.isEmpty } == true)
    }
}
