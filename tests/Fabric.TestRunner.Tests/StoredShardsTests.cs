using System.Text;

namespace Fabric.TestRunner.Tests;

public sealed class StoredShardsTests : IDisposable
{
    private static readonly Part s_shard = new("red", TimeSpan.FromMinutes(1), Jobs.OnHost("tests/A", ClassSelection.Of("Red")));

    private static readonly PartResult s_green =
        new(3, 0, 1, TimeSpan.FromSeconds(61), DateTimeOffset.UnixEpoch) { ProcessorTime = TimeSpan.FromSeconds(42), Commit = "c0ffee00" };

    private static readonly Dictionary<string, string> s_files = new()
    {
        ["Makefile"] = "",
        ["README.md"] = "",
        ["GUIDE.md"] = "",
        ["OTHER.md"] = "",
        ["src/P/Code.cs"] = "",
        ["tests/Directory.Build.props"] = "",
        ["tests/A/A.csproj"] = """
            <Project><PackageReference Include="Microsoft.NET.Test.Sdk" /><ProjectReference Include="../Lab/Lab.csproj" /><Compile Include="../B/Shared*.cs" /></Project>
            """,
        ["tests/A/Fixture.json"] = "",
        ["tests/A/RedTests.cs"] = "namespace A;\n// Unlike BlueTests.\npublic sealed class RedTests(GreenLab lab) { const string Page = \"GUIDE.md\"; }",
        ["tests/A/GreenTests.cs"] = "namespace A;\npublic class GreenLab : GrayLab;\npublic sealed class GreenTests;",
        ["tests/A/GrayTests.cs"] = "namespace A;\npublic class GrayLab;\npublic sealed class GrayTests;",
        ["tests/A/BlueTests.cs"] = "namespace A;\npublic sealed class BlueTests { const string Page = \"OTHER.md\"; }",
        ["tests/B/B.csproj"] = "<Project />",
        ["tests/B/Own.cs"] = "",
        ["tests/B/SharedCode.cs"] = "",
        ["tests/Lab/Lab.csproj"] = "<Project />",
        ["tests/Lab/Node.cs"] = "",
    };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void A_result_holds_until_a_file_changes_that_the_shard_depends_on()
    {
        Assert.True(Open(CheckoutWith()).Save(s_shard, s_green, CheckoutWith()));

        Assert.Equal(["README.md", "OTHER.md", "tests/A/BlueTests.cs", "tests/B/B.csproj", "tests/B/Own.cs"],
            s_files.Keys.Where(file => Open(CheckoutWith(file)).Find(s_shard) == s_green));
    }

    [Fact]
    public void Other_tools_or_a_new_file_need_a_new_run()
    {
        Open(CheckoutWith()).Save(s_shard, s_green, CheckoutWith());

        Assert.Null(Open(CheckoutWith(), "Open vSwitch 3.5").Find(s_shard));
        Assert.Null(Open(CheckoutWith("src/P/New.cs")).Find(s_shard));
    }

    [Fact]
    public void A_result_is_not_stored_if_a_file_changed_during_the_run()
    {
        var stored = Open(CheckoutWith());

        Assert.False(stored.Save(s_shard, s_green, CheckoutWith("src/P/Code.cs")));
        Assert.Equal("missing", Assert.Single(stored.Status).State);
    }

    [Fact]
    public void A_later_failure_replaces_a_green_result_and_a_damaged_one_is_missing()
    {
        var stored = Open(CheckoutWith());
        stored.Save(s_shard, s_green, CheckoutWith());
        Assert.Matches(@"\nred +no +green +3 +0 +1 +1:01 +0:42 +1:00 +c0ffee00 +1970-01-01 00:00\n$", Report.Shards(stored.Status));

        stored.Save(s_shard, s_green with { Failed = 1 }, CheckoutWith());
        Assert.Equal("failed", Assert.Single(stored.Status).State);

        File.WriteAllText(Assert.Single(_folder.GetFiles($"red-{stored.Status[0].Hash}.json")).FullName, "{");
        Assert.Equal("missing", Assert.Single(stored.Status).State);
    }

    [Fact]
    public void The_last_green_commit_outlasts_a_change_and_a_failure()
    {
        Open(CheckoutWith()).Save(s_shard, s_green, CheckoutWith());
        var changed = CheckoutWith("src/P/Code.cs");
        var stored = Open(changed);
        Assert.Matches(@"\nred +no +missing +- +- +- +1:01 +0:42 +1:00 +c0ffee00 ", Report.Shards(stored.Status));

        stored.Save(s_shard, s_green with { Failed = 1, ProcessorTime = TimeSpan.FromSeconds(7), Commit = "deadbeef" }, changed);

        Assert.Matches(@"\nred +no +failed +3 +1 +1 +1:01 +0:07 +1:00 +c0ffee00 ", Report.Shards(stored.Status));
    }

    [Fact]
    public void Fewer_seeds_are_no_result_for_all_seeds()
    {
        var fewer = s_shard with { Jobs = [(TestJob)s_shard.Jobs[0] with { Tier = Tier.Release }] };

        Assert.NotEqual(ShardInputs.Hash(CheckoutWith(), s_shard, ""), ShardInputs.Hash(CheckoutWith(), fewer, ""));
    }

    [Fact]
    public void An_editors_files_and_a_dangling_link_are_no_inputs()
    {
        foreach (var name in (string[])["Code.cs", ".Code.cs.swp", "Code.cs~", "#Code.cs#"])
            File.WriteAllText(Path.Combine(_folder.FullName, name), "");
        foreach (var name in (string[])[".#Code.cs", "Link.cs"])
            File.CreateSymbolicLink(Path.Combine(_folder.FullName, name), "user@host.123");

        Assert.Equal(["Code.cs"], Checkout.Read(_folder.FullName).Files);
    }

    private static Checkout CheckoutWith(string? changed = null) => new(s_files.Keys.Append(changed).OfType<string>().Distinct().Select(file =>
        KeyValuePair.Create(file, Encoding.UTF8.GetBytes(s_files.GetValueOrDefault(file) + (file == changed ? "\n" : "")))));

    private StoredShards Open(Checkout checkout, string tools = "Open vSwitch 3.1") => new(checkout, [s_shard], tools, new ResultStore(_folder.FullName));
}
