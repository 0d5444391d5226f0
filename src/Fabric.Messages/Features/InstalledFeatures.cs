namespace Fabric.Messages;

/// <summary>The base of all extension point interfaces, through which features (such as policies or BGP) plug into the core.</summary>
/// <remarks>A contribution has no state: one object serves all threads, and all nodes of a simulation.</remarks>
public interface IContribution;

/// <summary>The contributions of the features that this program was built with.</summary>
/// <remarks>They don't depend on options, because a journal may come from any node, and a disabled feature must still clean up after itself.</remarks>
public static class InstalledFeatures
{
    private static readonly Lock s_lock = new();
    private static IContribution[]? s_all;
    private static bool s_isRead;

    /// <summary>Called at the start of a program. Contributions keep their order, and one of a type that is already installed is skipped.</summary>
    /// <exception cref="InvalidOperationException">It would add a contribution after the core has read them.</exception>
    public static void Install(params IContribution[][] features)
    {
        lock (s_lock)
        {
            var all = new List<IContribution>(s_all ?? []);
            foreach (var contribution in features.SelectMany(feature => feature))
            {
                if (all.Exists(installed => installed.GetType() == contribution.GetType()))
                    continue;
                all.Add(s_isRead ? throw new InvalidOperationException($"{contribution.GetType().Name} is installed too late") : contribution);
            }
            s_all = [.. all];
        }
    }

    /// <summary>The contributions to one extension point.</summary>
    /// <exception cref="InvalidOperationException">The program has not called <see cref="Install"/>.</exception>
    public static IReadOnlyList<T> Of<T>()
        where T : class, IContribution => Cache<T>.All ??= Read<T>();

    private static T[] Read<T>()
    {
        lock (s_lock)
        {
            T[] found = [.. (s_all ?? throw new InvalidOperationException("the program has not installed its features")).OfType<T>()];
            s_isRead = true;
            return found;
        }
    }

    private static class Cache<T>
    {
        public static T[]? All;
    }
}
