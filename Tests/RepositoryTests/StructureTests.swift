import Testing

@Suite struct StructureTests {
    @Test func noFoldersDependOnEachOther() {
        expectNone(FolderChecker.check(Repository.sources))
    }

    @Test func aCycleOfFoldersIsFound() {
        let low = SourceFile(path: "Sources/Cores/M/Low/A.swift", text: "struct A {}\n// B\nlet c: Other.B")
        let high = SourceFile(path: "Sources/Cores/M/High/B.swift", text: "public struct B { let a: A }")
        let upward = SourceFile(path: "Sources/Cores/M/Low/C.swift", text: "extension B {}")
        #expect(FolderChecker.check([low, high]).isEmpty)
        #expect(
            FolderChecker.check([low, high, upward]).map(\.text)
                == ["folder cycle: High uses Low/A", "folder cycle: Low uses High/B"]
        )
    }

    @Test func modulesThatWereSeparatedStayApart() {
        #expect(ModuleTable.dependencies(of: "EventPattern") == ["CScan", "EventModel", "SansIO"])
        for module in ["AWSWire", "QueuesAPI", "Replication", "ServiceKit"] {
            #expect(!ModuleTable.dependencies(of: module).contains("Router"), "\(module)")
        }
        #expect(!ModuleTable.dependencies(of: "Router").contains("Monitoring"))
    }

    private static let clientModules = Set(ModuleTable.layers.filter { $0.value == .client }.keys)

    @Test func onlyTheProgramDependsOnTheClient() {
        #expect(Self.clientModules.isSuperset(of: ["FunctionHost", "StackClient", "Stacks"]))
        let users = ModuleTable.layers.keys.filter {
            !ModuleTable.dependencies(of: $0).isDisjoint(with: Self.clientModules)
        }
        #expect(Set(users).subtracting(Self.clientModules) == ["busbar"])
    }

    @Test(arguments: clientModules.sorted()) func theClientDoesNotDependOnTheServer(module: String) {
        let dependencies = ModuleTable.dependencies(of: module)
        let layers = Set(dependencies.compactMap { ModuleTable.layers[$0] })
        #expect(layers.isSubset(of: [.system, .cores, .adapters, .client]))
        #expect(dependencies.isDisjoint(with: ["CRaft", "CRocksDB", "CStore", "EmbeddedStore"]))
    }

    @Test func theStackEngineDependsOnlyOnDeterministicModules() {
        let engine = Self.clientModules.filter { ModuleTable.rule(of: $0)?.isDeterministic == true }
        #expect(engine.isSuperset(of: ["StackCalls", "StackExport", "StackResources", "StackTemplates", "Stacks"]))
        let dependencies = Set(engine.flatMap(ModuleTable.dependencies))
        #expect(dependencies.filter { ModuleTable.rule(of: $0)?.isDeterministic == false } == [])
    }

    /// Policies must see the canonical name of a resource, which only the resolver of its owner knows.
    @Test func noAPIBuildsAPolicyResourceFromItsInput() {
        let builders = Repository.sources.filter { file in
            file.path.hasPrefix("Sources/APIs/")
                && ["PolicyResource(", "Resolved(address:"].contains { !file.swift.joined.offsets(ofWord: $0).isEmpty }
        }
        #expect(builders.map(\.path) == [])
    }
}
