using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>What <c>make package ARCH=arm64</c> and <c>make image ARCH=arm64</c> leave, started by an emulator of that processor.</summary>
[Trait("Tier", "all")]
public sealed class Arm64Tests : IDisposable
{
    private const string Emulator = "/usr/bin/qemu-aarch64-static";
    private const string Programs = "usr/lib/fabric";

    /// <summary>Decompressing the package takes about 15 s of CPU time, which is too close to the default deadline.</summary>
    private static readonly TimeSpan s_extractionDeadline = TimeSpan.FromMinutes(5);

    private static readonly string s_out = Path.Combine(LabCheckout.Out, "arm64");

    private static readonly string s_journal = Path.Combine(LabCheckout.Root, "tests", "Fabric.History.Tests", "Stored", "Journals", "0.1.0.db");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _folder.Delete(recursive: true);

    [SkippableTheory]
    [MemberData(nameof(ImageContentTests.Packages), MemberType = typeof(ImageContentTests))]
    public void The_SBOM_names_the_packages_of_Debian_13(string image, string[] packages) => ImageContentTests.MustList(s_out, image, packages);

    [SkippableFact]
    public void Package_and_image_have_programs_for_arm64_that_start()
    {
        var package = Directory.Exists(s_out) ? Directory.GetFiles(s_out, "fabric-node_*_arm64.deb").MaxBy(File.GetLastWriteTimeUtc) : null;
        var image = Path.Combine(s_out, "fabric-image.tar");
        Skip.If(package is null, "out/arm64/fabric-node_*.deb is not there (make package ARCH=arm64 builds it)");
        Skip.IfNot(File.Exists(image), "out/arm64/fabric-image.tar is not there (make image ARCH=arm64 builds it)");
        Skip.IfNot(File.Exists(Emulator), $"{Emulator} is not there (apt-get install qemu-user-static)");

        Assert.Equal("arm64\n", LabCommand.Run("dpkg-deb", "--field", package!, "Architecture"));
        var depends = LabCommand.Run("dpkg-deb", "--field", package!, "Depends").Trim().Split(", ");
        Assert.All((string[])["libc6", "libstdc++6", "libssl3", "libnftables1"], d => Assert.Contains(d, depends));
        var installed = _folder.CreateSubdirectory("package").FullName;
        Extract("dpkg-deb", "--extract", package!, installed);
        var root = Unpack(image);
        var journal = Path.Combine(_folder.FullName, "journal.db");
        File.Copy(s_journal, journal);

        foreach (var folder in (string[])[installed, root])
        {
            var files = Directory.GetFiles(Path.Combine(folder, Programs), "*", SearchOption.AllDirectories);
            Assert.All(files.Where(f => ElfMachine(f) is not null), f => Assert.Equal("AArch64", ElfMachine(f)));
            Assert.Contains("timeline", Start(folder, "fabric", "--help"), StringComparison.Ordinal);
            Assert.Contains("--cluster-cidr", Start(folder, "fabric-node", "--help"), StringComparison.Ordinal);
            Assert.Contains("supportedVersions", Start(folder, "fabric-cni"), StringComparison.Ordinal);
            // SQLite is loaded only for a journal.
            Assert.Contains("started on node-a", Start(folder, "fabric", "events", "--journal", journal), StringComparison.Ordinal);
        }

        // The image has all libraries; the package names those of Debian that it needs.
        string Start(string folder, string program, params string[] arguments) => LabCommand.Run(
            Emulator, ["-L", root, Path.Combine(folder, Programs, program), .. arguments],
            new Dictionary<string, string> { ["CNI_COMMAND"] = "VERSION", ["TMPDIR"] = _folder.FullName }, deadline: TimeSpan.FromMinutes(2));
    }

    private string Unpack(string image)
    {
        var layout = _folder.CreateSubdirectory("layout").FullName;
        var root = _folder.CreateSubdirectory("image").FullName;
        Extract("tar", "-xf", image, "-C", layout);
        Assert.Contains("\"architecture\":\"arm64\"", File.ReadAllText(Path.Combine(layout, "index.json")), StringComparison.Ordinal);
        var layer = new DirectoryInfo(Path.Combine(layout, "blobs", "sha256")).GetFiles().MaxBy(f => f.Length)!;
        Extract("tar", "-xzf", layer.FullName, "-C", root);
        return root;
    }

    private static void Extract(string program, params string[] arguments) => LabCommand.Run(program, arguments, null, deadline: s_extractionDeadline);

    /// <summary>What an ELF file is for; null: it is none (elf(5), e_machine).</summary>
    private static string? ElfMachine(string path)
    {
        var head = new byte[20];
        using (var file = File.OpenRead(path))
        {
            if (file.ReadAtLeast(head, head.Length, throwOnEndOfStream: false) < head.Length || !head.AsSpan().StartsWith("\u007fELF"u8))
                return null;
        }
        return BitConverter.ToUInt16(head, 18) switch { 183 => "AArch64", 62 => "x86-64", var other => $"machine {other}" };
    }
}
