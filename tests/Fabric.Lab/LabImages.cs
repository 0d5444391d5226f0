using System.Formats.Tar;

namespace Fabric.Lab;

/// <summary>Images that are made of this machine's programs, because a lab has no registry.</summary>
public static class LabImages
{
    /// <summary>Gives a node an image with a shell and all other commands of busybox.</summary>
    public static void LoadBusybox(LabContainerd runtime, string image)
    {
        const UnixFileMode OpenToAll = (UnixFileMode)0b1_111_111_111;
        var commands = LabCommand.Run(LabContainerdFiles.Busybox, "--list").Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(name => name != "busybox");
        Load(runtime, image, """{"Env":["PATH=/bin"],"Cmd":["sh"]}""",
        [
            LabContainerdFiles.FileEntry(("bin/busybox", File.OpenRead(LabContainerdFiles.Busybox))),
            .. commands.Select(name => new UstarTarEntry(TarEntryType.SymbolicLink, $"bin/{name}") { LinkName = "busybox" }),
            new UstarTarEntry(TarEntryType.Directory, "tmp") { Mode = OpenToAll },
        ]);
    }

    /// <summary>Gives a node an image that runs one statically linked program.</summary>
    public static void LoadProgram(LabContainerd runtime, string image, string program) =>
        Load(runtime, image, """{"Entrypoint":["/program"]}""", [LabContainerdFiles.FileEntry(("program", File.OpenRead(program)))]);

    /// <param name="settings">The member <c>config</c> of the image's configuration.</param>
    internal static void Load(LabContainerd runtime, string image, string settings, IEnumerable<TarEntry> entries)
    {
        var archive = Path.Combine(runtime.Folder, $"{Guid.NewGuid():N}.tar");
        LabContainerdFiles.WriteImage(archive, image, settings, entries);
        runtime.Import(archive, image);
        File.Delete(archive);
    }
}
