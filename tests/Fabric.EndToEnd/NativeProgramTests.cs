using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.EndToEnd;

[Trait("Shard", "native")]
public sealed class NativeProgramTests
{
    /// <summary>The build compiles a placeholder in, and replaces it in the finished file (src/Native.props).</summary>
    [Fact]
    public void The_programs_name_their_commit() =>
        Assert.All([Shipped.Agent, Shipped.Plugin], program => Assert.Equal(-1, File.ReadAllBytes(program).AsSpan().IndexOf("+000000000000"u8)));

    /// <summary>Only then does the kernel randomize its addresses.</summary>
    [Fact]
    public void The_agent_is_position_independent() => Assert.Matches(@"Type:\s+DYN", LabCommand.Run("readelf", "--file-header", Shipped.Agent));

    /// <summary>The runtime corrupts the stack if it suspends a thread there (docs/decisions/0039-native-agent.md).</summary>
    [SkippableFact]
    public void No_method_of_the_agent_ends_with_a_tail_call_to_itself()
    {
        const byte Jump = 0xe9;
        const int JumpBytes = 5;
        var section = Regex.Match(LabCommand.Run("readelf", "--sections", "--wide", Shipped.Agent), @" __managedcode +\w+ +(\w+) (\w+) (\w+)");
        Skip.IfNot(section.Success, "the agent is built for the .NET runtime");
        var code = File.ReadAllBytes(Shipped.Agent).AsSpan(Hex(section, 2), Hex(section, 3)).ToArray();
        // Unfiltered, the listing has 100 MB.
        var frames = LabCommand.Run("bash", ["-o", "pipefail", "-c", "readelf --debug-dump=frames,no-follow-links \"$0\" | grep -F pc=", Shipped.Agent],
            environment: null, deadline: TimeSpan.FromMinutes(3));
        var methods = Regex.Matches(frames, @"pc=(\w+)\.\.(\w+)")
            .Select(range => (Start: Hex(range, 1) - Hex(section, 1), End: Hex(range, 2) - Hex(section, 1)))
            .Where(method => method.Start >= 0 && method.End <= code.Length).ToList();

        Assert.NotEmpty(methods);
        Assert.DoesNotContain(methods, method => Enumerable.Range(method.Start, Math.Max(0, method.End - method.Start - JumpBytes + 1))
            .Any(at => code[at] == Jump && at + JumpBytes + BitConverter.ToInt32(code, at + 1) == method.Start && EndsEpilog(code.AsSpan(0, at))));

        static int Hex(Match match, int group) => Convert.ToInt32(match.Groups[group].Value, 16);

        // pop REGISTER, or add rsp, N.
        static bool EndsEpilog(ReadOnlySpan<byte> before) =>
            before is [.., >= 0x58 and <= 0x5f] or [.., 0x48, 0x83, 0xc4, _] or [.., 0x48, 0x81, 0xc4, _, _, _, _];
    }
}
