import EventModel
import Testing

@Suite struct TagTests {
    @Test func aKeyThatIsThereKeepsItsPlace() {
        let tags = [Tag(key: "b", value: "1"), Tag(key: "a", value: "2"), Tag(key: "c", value: "3")]
        let merged = tags.merging([Tag(key: "d", value: "4"), Tag(key: "b", value: "5")], removing: ["a", "x"])
        #expect(merged == [Tag(key: "b", value: "5"), Tag(key: "c", value: "3"), Tag(key: "d", value: "4")])
    }

    /// Keys are compared by their bytes, not by canonical equivalence.
    @Test func keysOfOtherBytesAreOtherKeys() {
        let tags = [Tag(key: "\u{E9}", value: "1")].merging([Tag(key: "e\u{301}", value: "2")])
        #expect(tags.map(\.value) == ["1", "2"])
    }
}
