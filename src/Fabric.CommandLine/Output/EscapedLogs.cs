using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.CommandLine.Output;

/// <summary>Escapes the text logs of all programs (<see cref="Printable"/>).</summary>
public static class EscapedLogs
{
    /// <summary>Makes each message, with its exception, one escaped line. This includes the messages of libraries.</summary>
    public static ILoggingBuilder EscapeMessages(this ILoggingBuilder logging)
    {
        var factory = logging.Services.Single(service => service.ServiceType == typeof(ILoggerFactory));
        logging.Services.Remove(factory);
        logging.Services.AddSingleton(factory.ImplementationType!)
            .AddSingleton<ILoggerFactory>(services => new Factory((ILoggerFactory)services.GetRequiredService(factory.ImplementationType!)));
        return logging;
    }

    private sealed class Factory(ILoggerFactory inner) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => new Logger(inner.CreateLogger(categoryName));

        public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

        public void Dispose() => inner.Dispose();
    }

    private sealed class Logger(ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!inner.IsEnabled(logLevel))
                return;
            // The console would print an exception itself, unescaped.
            var message = exception is null ? formatter(state, null) : $"{formatter(state, exception)} {exception}";
            inner.Log(logLevel, eventId, Printable.Escape(message), null, static (text, _) => text);
        }
    }
}
