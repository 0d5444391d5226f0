namespace Fabric.Messages;

/// <summary>Formats enum values for the admin API.</summary>
public static class EnumNames
{
    public static string Of<T>(T value)
        where T : struct, Enum => value.ToString().ToLowerInvariant();
}
