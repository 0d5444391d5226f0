using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Lab;

namespace Fabric.Node.Tests;

[Trait("Feature", "encryption")]
public sealed class KeyFileTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("fab-t").FullName;
    private readonly List<string> _warnings = [];

    private string FilePath => Path.Combine(_folder, KeyFile.Name);

    [Fact]
    public void Keys_come_back_as_they_were_and_only_the_owner_reads_them()
    {
        Open("uid").Save([Key(1), Key(2)]);

        var loaded = Open("uid").Load();

        Assert.Equal([Describe(Key(1)), Describe(Key(2))], loaded.Select(Describe));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(FilePath));
        Open("uid").Save([]);
        Assert.Empty(Directory.GetFiles(_folder));

        static string Describe(OwnKey key) => $"{key.Key.Generation} {key.Key} {Convert.ToHexString(key.GetPrivateKey())} {key.Created:O}";
    }

    [Fact]
    public void The_keys_of_a_cloned_disk_are_not_used()
    {
        Open("template").Save([Key(1)]);

        Assert.Empty(Open("clone").Load());
        Assert.Contains("belongs to another node", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\"generation\":2", "\"generation\":3")]
    [InlineData("\"privateKey\":\"AgIC", "\"privateKey\":\"")]
    [InlineData("\"publicKey\":\"", "\"publicKey\":\"!")]
    [InlineData("\"keys\":[", "\"keys\":[null],\"other\":[")]
    [InlineData("}]}", "")]
    public void A_damaged_file_is_named_and_never_quoted(string part, string damaged)
    {
        Open("uid").Save([Key(1), Key(2)]);
        File.WriteAllText(FilePath, File.ReadAllText(FilePath).Replace(part, damaged, StringComparison.Ordinal));

        Assert.Empty(Open("uid").Load());
        Assert.Equal([$"{FilePath} is damaged, so this node creates a new WireGuard key"], _warnings);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static OwnKey Key(byte generation) => new(
        new WireGuardKey(generation, new PublicKey([.. Enumerable.Repeat((byte)(100 + generation), PublicKey.Bytes)])),
        [.. Enumerable.Repeat(generation, PublicKey.Bytes)], DateTimeOffset.UnixEpoch.AddDays(generation));

    private KeyFile Open(string uid) => new(_folder, uid, new CallbackLogger(_warnings.Add));
}
