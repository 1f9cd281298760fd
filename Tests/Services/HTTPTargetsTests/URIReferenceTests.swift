import Testing

@testable import HTTPTargets

@Suite struct URIReferenceTests {
    @Test(arguments: [
        "com.example.shop", "urn:shop:a%20b", "https://ann:x@[::1]:8443/a:b@c?d=/?#e/?", "/a//b:c", "//host", "a/b:c",
        "?a:b", "",
    ])
    func aReferenceStays(_ text: String) { #expect(URIReference.escaping(text) == text) }

    @Test(arguments: [
        ("100%", "100%25"), ("%2%zz%41", "%252%25zz%41"), ("shop[1]", "shop%5B1%5D"), ("a#b#c", "a#b%23c"),
        ("my shop:eu/a:b", "my%20shop%3Aeu/a:b"), ("1:2", "1%3A2"), (":", "%3A"),
        ("//a@b@c:d/é", "//a%40b@c%3Ad/%C3%A9"),
        ("x://[no]:1", "x://%5Bno%5D:1"),
    ])
    func theRestIsEscaped(_ text: String, _ expected: String) {
        #expect(URIReference.escaping(text) == expected)
        #expect(URIReference.escaping(expected) == expected)
    }
}
