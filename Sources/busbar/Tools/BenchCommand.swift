import ArgumentParser
import Foundation
import NIOCore
import NIOPosix
import NodeCluster
import NodeSettings
import SansIO
import Simulation

/// The parts of `deploy/bench edges` that need the code of a node.
struct BenchCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "bench",
        abstract: "Generate load for benchmarks.",
        shouldDisplay: false,
        subcommands: [Uplinks.self, Fleet.self]
    )

    struct Uplinks: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Keep one uplink open for each certificate, until standard input ends."
        )

        @Option(help: "The peer listener to dial, as HOST:PORT.")
        var seed: String

        @Option(help: "The file with the trusted CAs.")
        var roots: String

        @Argument(help: "Certificates, each NAME.pem with NAME.key beside it.")
        var certificates: [String]

        func run() async throws {
            guard let seed = NodeEndpoint(text: seed) else { throw ValidationError("--seed must be HOST:PORT.") }
            for file in certificates {
                let (loop, key) = (MultiThreadedEventLoopGroup.singleton.next(), "\(file.dropLast(3))key")
                try await loop.submit { [roots] in
                    let edge = try SyntheticEdge(certificate: file, key: key, roots: roots, seed: seed, on: loop)
                    // It lives as long as the process.
                    _ = Unmanaged.passRetained(edge)
                }.get()
            }
            while readLine() != nil {}
        }
    }

    struct Fleet: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Simulate cells with many edges, and print what they cost a node as JSON."
        )

        @Option(help: "The number of cells, 2 to 1000.")
        var cells: Int = 10

        @Option(help: "The number of edges, 1 to 50000.")
        var edges: Int = 1_000

        @Option(help: "The simulated time that is measured, 1 to 86400.")
        var seconds: Int = 120

        @OptionGroup var output: OnlyJSONOption

        func validate() throws {
            guard (2...1_000).contains(cells), (1...50_000).contains(edges), (1...86_400).contains(seconds) else {
                throw ValidationError("--cells must be 2 to 1000, --edges 1 to 50000, and --seconds 1 to 86400.")
            }
        }

        func run() async throws {
            let world = FleetWorld(cells: cells, edges: edges, seed: 1)
            var figures: [String: Double] = ["start_s": try converge(world)]
            // Gossip about the start must not count.
            _ = world.run(seconds: 30)
            let before = clock()
            (figures["bytes_per_s"], figures["signatures_per_s"]) = world.run(seconds: seconds)
            figures["cpu_us_per_s"] = Double(clock() - before) / Double(seconds * cells)
            world.restartCell()
            figures["restart_s"] = try converge(world)
            print(String(decoding: try JSONEncoder().encode(figures), as: UTF8.self))
        }

        private func converge(_ world: FleetWorld) throws -> Double {
            guard let seconds = world.converge() else {
                throw ValidationError("The cells do not agree after ten minutes.")
            }
            return Double(seconds)
        }
    }
}
