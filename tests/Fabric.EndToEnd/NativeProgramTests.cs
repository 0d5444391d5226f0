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
}
