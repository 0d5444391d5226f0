using Fabric.Linux;
using Fabric.Node.Install;

namespace Fabric.Node.Tests;

/// <summary>Kernel settings that the agent has changed are set back, in a directory that stands for /proc/sys.</summary>
public sealed class SysctlBackupTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-sysctl-");

    private Sysctl Sysctl => new(_folder.FullName);

    [Fact]
    public void A_sysctl_is_restored_to_its_original_value_unless_another_program_changed_it()
    {
        var settings = new SysctlBackup(_folder.FullName, "boot");
        Write("forward", "0");
        Write("redirects", "1");
        Change(settings, "forward", "1");
        Change(settings, "redirects", "0");
        Write("forward", "2");
        Change(settings, "forward", "1");
        Write("redirects", "5");
        settings.RecordOriginal(new SysctlChange("gone", "0", "1"));
        var said = new List<string>();
        settings.RestoreOriginals(Sysctl, said.Add);
        Assert.Equal(("0", "5"), (Sysctl.Read("forward"), Sysctl.Read("redirects")));
        Assert.Equal(["forward restored from 1 to 0", "redirects is left at 5: it has been changed since"], said);
    }

    [Fact]
    public void A_backup_from_an_earlier_boot_is_ignored()
    {
        Write("forward", "0");
        Change(new SysctlBackup(_folder.FullName, "earlier"), "forward", "1");
        new SysctlBackup(_folder.FullName, "now").RestoreOriginals(Sysctl, Assert.Fail);
        Assert.Equal("1", Sysctl.Read("forward"));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private void Write(string name, string value) => File.WriteAllText(Path.Combine(_folder.FullName, name), value + "\n");

    private void Change(SysctlBackup settings, string name, string value)
    {
        settings.RecordOriginal(new SysctlChange(name, Sysctl.Read(name), value));
        Write(name, value);
    }
}
