import Accounting
import EmbeddedStore
import Router
import Testing
import Transport

@testable import NodeSettings

/// How the defaults follow the memory and the descriptors of a node.
@Suite struct MemorySettingsTests {
    private func parse(_ more: String) throws -> (node: NodeConfiguration, router: RouterSettings) {
        let text = "data: /d\nlisteners: [{port: 8080}]\nadmin: {port: 9090}\naccounts: [{id: '111122223333'}]\n"
        let node = try ConfigurationFile.parse(text + more, file: "f", environment: [:])
        var router = RouterSettings()
        node.fit(&router)
        return (node, router)
    }

    @Test(arguments: [
        ("0::/a/b", ["a/memory.max": "300\n", "a/b/memory.max": "max\n"], 300),
        ("0::/a/b", ["a/b/memory.max": "300\n", "a/b/memory.high": "200\n"], 200),
        ("0::/", ["memory.max": "400\n"], 400),
        ("4:memory:/a/b\n0::/", ["memory/a/memory.limit_in_bytes": "500\n"], 500),
        ("4:memory:/docker/1", ["memory/memory.limit_in_bytes": "600\n"], 600),
        ("4:memory:/a", ["memory/a/memory.limit_in_bytes": "9223372036854771712\n"], 1_000),
        ("", [:], 1_000),
    ])
    func theLeastLimitOfAllCgroupsCounts(groups: String, files: [String: String], expected: Int) {
        let bytes = ControlGroups.memoryBytes(machine: 1_000) {
            $0 == "/proc/self/cgroup" ? groups : files[String($0.trimmingPrefix("/sys/fs/cgroup/"))]
        }
        #expect(bytes == expected)
    }

    @Test func aLargeNodeHasTheFullDefaults() throws {
        let (node, router) = try parse("memoryMegabytes: 4096")
        #expect(node.http == HTTPServerConfiguration() && node.store.residentBytes == 64 << 20)
        #expect(router.memory.accountResources == 256 << 20 && router.appendingBytes == 64 << 20)
    }

    @Test func theDefaultsShrinkWithTheNode() throws {
        let (node, router) = try parse("memoryMegabytes: 256")
        #expect(node.http.validate().isEmpty)
        let bytes = [
            node.http.maximumClientBufferedBytes, node.http.maximumLoopBufferedBytes, node.store.residentBytes,
            router.appendingBytes, router.memory.accountResources, router.memory[.resources],
        ]
        #expect(bytes.map { $0 >> 20 } == [8, 16, 4, 8, 24, 32])
    }

    @Test(arguments: [
        "maximumBodyBytes: 33554432", "maximumClientBufferedBytes: 200000000",
        "http: {maximumLoopBufferedBytes: 268435456}", "maximumConnections: 10000", "maximumUploadBytes: 70167211",
    ])
    func anExplicitSettingKeepsItsValue(setting: String) throws {
        let (node, router) = try parse("memoryMegabytes: 256\nlimits: {catalogMegabytes: 256, \(setting)}")
        let http = node.http
        let values = [
            http.maximumBodyBytes, http.maximumClientBufferedBytes, http.maximumLoopBufferedBytes,
            http.maximumConnections, http.maximumUploadBytes,
        ]
        #expect(values.contains(try #require(Int(setting.filter(\.isNumber)))) && http.validate().isEmpty)
        #expect(router.memory.accountResources == 256 << 20 && router.memory[.resources] > 256 << 20)
    }

    @Test(arguments: [(1_024, 448, 56), (524_288, 10_000, 10_000)])
    func listenersLeaveDescriptorsToTheStore(descriptors: Int, api: Int, admin: Int) throws {
        let node = try parse("memoryMegabytes: 4096").node
        #expect(node.withinDescriptors(node.http, descriptors: descriptors).maximumConnections == api)
        #expect(node.withinDescriptors(node.http, isMinor: true, descriptors: descriptors).maximumConnections == admin)
    }
}
