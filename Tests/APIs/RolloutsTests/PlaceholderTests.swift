import Testing

@testable import Rollouts

struct PlaceholderTests {
    private func replaced(_ text: String) throws -> String {
        try Placeholders.replacing(in: text, line: 3) { "<\($0)>" }
    }

    @Test(arguments: [
        ("a-${edge.name}-${var.b.c}${label.d}", "a-<edge.name>-<var.b.c><label.d>"),
        ("$.detail costs 5$", "$.detail costs 5$"),
        ("${aws:username}/${*}${?}${$}", "${aws:username}/${*}${?}${$}"),
        ("${aws:PrincipalTag/site, '${edge.name}'}", "${aws:PrincipalTag/site, '<edge.name>'}"),
        ("$${var.a} $${", "${var.a} ${"),
        ("${var.a}\u{301}", "<var.a>\u{301}"),
    ])
    func replacesOnlyItsOwnPlaceholders(text: String, expected: String) throws {
        #expect(try replaced(text) == expected)
    }

    @Test(arguments: ["${vars.a}", "${edge.id}", "${var.}", "${}", "${var.a", "${secret.a}", "${var.a:-b}"])
    func refusesOthers(text: String) {
        #expect(#expect(throws: TemplateError.self) { try replaced(text) }?.line == 3)
    }

    @Test(arguments: ["${secret.../key}", "${secret.a/b}", "${secret.}", "${secret..}", "x${secret.a}", "${secret.a}x"])
    func aSecretNamesNoFileOutsideItsDirectory(text: String) {
        #expect(Placeholders.secretName(text) == nil)
    }
}
