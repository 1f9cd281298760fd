import Testing

/// Finds code that may compare outside text as a `String` (decision 69).
@Suite struct OutsideTextTests {
    /// The names of sets and dictionaries with `String` keys, and of hashable structures with a plain `String`.
    private static func stringKeys(in file: SourceFile) -> [String] {
        var found: [String] = []
        var hashable: (name: String, indent: Int)?
        for line in file.swift.code {
            guard let indent = line.firstIndex(where: { $0 != 0x20 }) else { continue }
            if let open = hashable, indent <= open.indent { hashable = nil }
            guard line.contains(UInt8(ascii: ":")) else { continue }
            let has = { (word: String) in !line.offsets(ofWord: word).isEmpty }
            guard has("String") || has("Hashable"), !has("static") else { continue }
            let text = String(decoding: line, as: UTF8.self)
            if has("Hashable"), let match = text.firstMatch(of: /struct (\w+)/) {
                hashable = (String(match.1), indent)
            } else if has("[String:") || has("Set<String>"),
                let match = text.firstMatch(of: /(?:var|let) (\w+): (?:\[\w+: )?(?:\[String:|Set<String>)/)
            {
                found.append(String(match.1))
            } else if let open = hashable, indent == open.indent + 4, has("var") || has("let"), !has("{"),
                !has("@TextKey")
            {
                found.append(open.name)
            }
        }
        return found
    }

    @Test func theSearchFindsCollectionsAndStructures() {
        let text = """
            struct Plain: Hashable {
                var name: String
            }
            struct Wrapped: Hashable {
                @TextKey var name: String
                var title: String { name }
            }
            var tags: [String: Int] = [:]
            let seen: Set<String> = []
            let exact: [TextKey: String] = [:]
            """
        #expect(Self.stringKeys(in: SourceFile(path: "", text: text)) == ["Plain", "tags", "seen"])
    }

    @Test func everyStringKeyIsListed() {
        let files = Repository.sources.filter { file in
            file.target.flatMap(ModuleTable.rule).map { $0.isDeterministic && $0.layer != .simulator } ?? false
        }
        expectNone(
            files.flatMap { file in
                let listed = StringKeyTable.names[file.target ?? ""] ?? []
                return Self.stringKeys(in: file).filter { !listed.contains($0) }.map {
                    Violation(path: file.path, text: "\($0) needs TextKey, or an entry in StringKeyTable")
                }
            }
        )
    }

    @Test func bodiesAreParsedAsUntrusted() {
        let checkingLater = ["AdminMessages", "CloudEventCall", "InspectionMessages", "RequestReader", "ServiceError"]
        let clientsOfANode = ["FunctionNode", "JoinClient", "SignedCalls"]
        let exempt = (checkingLater + clientsOfANode).map { "/\($0).swift" }
        let parsing = /(?:\(parsing: |\(json: |from: Data\()(?:request|response|reply|call|incoming)\.body/
        expectNone(
            Repository.sources.filter { !exempt.contains(where: $0.path.hasSuffix) }.flatMap { file in
                let code = file.swift.joined
                return code.offsets(ofWord: ".body").filter {
                    String(decoding: code[max(0, $0 - 20)..<($0 + 5)], as: UTF8.self).contains(parsing)
                }.map {
                    Violation(
                        path: file.path,
                        line: code.line(of: $0),
                        text: "use JSONObject(untrusted:) or init(untrustedJSON:)"
                    )
                }
            }
        )
    }
}
